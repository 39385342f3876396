'use client';
import { useCart } from 'cartd-client/react';
import { saveDelivery } from '@/app/actions';
import { format } from '@/lib/text';
import { countries, shippingOptions } from '@/lib/pricing';
import { Form } from './form';

export function DeliveryForm() {
  const { cart } = useCart();
  const to = cart.shipping_address;
  return (
    <Form action={saveDelivery} button="Continue to payment">
      <label>Email <input name="email" type="email" required autoComplete="email" defaultValue={cart.email ?? ''} /></label>
      <label>Name <input name="name" required autoComplete="name" defaultValue={to?.name ?? ''} /></label>
      <label>Street <input name="line1" required autoComplete="address-line1" defaultValue={to?.line1 ?? ''} /></label>
      <div className="pair">
        <label>Postal code <input name="postal_code" required autoComplete="postal-code" defaultValue={to?.postal_code ?? ''} /></label>
        <label>City <input name="city" required autoComplete="address-level2" defaultValue={to?.city ?? ''} /></label>
      </div>
      <label>
        Country
        <select name="country" autoComplete="country" defaultValue={to?.country}>
          {countries.map(({ code, name }) => <option key={code} value={code}>{name}</option>)}
        </select>
      </label>
      <fieldset>
        <legend>Shipping</legend>
        {shippingOptions.map((option) => (
          <label key={option.id}>
            <input type="radio" name="shipping" required value={option.id} defaultChecked={option.id === (cart.shipping_option ?? 'standard')} />
            {option.label} <span>{format(option)}</span>
          </label>
        ))}
      </fieldset>
    </Form>
  );
}
