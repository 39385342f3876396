'use client';
import { useCart } from 'cartd-client/react';
import { formatMoney } from 'cartd-client/ui';
import { changeCart } from '@/app/actions';
import { countries, shippingOptions } from '@/lib/pricing';
import { Form } from './form';

export function DeliveryForm() {
  const { cart } = useCart();
  const to = cart.shipping_address;
  return (
    <Form action={changeCart} button="Continue to payment">
      <input type="hidden" name="command" value="update" />
      <label>Email <input name="email" type="email" required autoComplete="email" defaultValue={cart.email ?? ''} /></label>
      <label>Name <input name="shipping_address.name" required autoComplete="name" defaultValue={to?.name ?? ''} /></label>
      <label>Street <input name="shipping_address.line1" required autoComplete="address-line1" defaultValue={to?.line1 ?? ''} /></label>
      <div className="pair">
        <label>Postal code <input name="shipping_address.postal_code" required autoComplete="postal-code" defaultValue={to?.postal_code ?? ''} /></label>
        <label>City <input name="shipping_address.city" required autoComplete="address-level2" defaultValue={to?.city ?? ''} /></label>
      </div>
      <label>
        Country
        <select name="shipping_address.country" autoComplete="country" defaultValue={to?.country}>
          {countries.map(({ code, name }) => <option key={code} value={code}>{name}</option>)}
        </select>
      </label>
      <fieldset>
        <legend>Shipping</legend>
        {shippingOptions.map((option) => (
          <label key={option.id}>
            <input type="radio" name="shipping_option" required value={option.id} defaultChecked={option.id === (cart.shipping_option ?? 'standard')} />
            {option.label} <span>{formatMoney({ amount: option.amount, currency: cart.currency })}</span>
          </label>
        ))}
      </fieldset>
    </Form>
  );
}
