'use client';
import { useCart } from 'cartd-client/react';
import { formatMoney } from 'cartd-client/ui';
import Link from 'next/link';
import { pay } from '@/app/actions';
import { Form } from './form';
import { Address } from './receipt';

// Stripe's test payment methods. A real shop gets the payment method's id from Stripe Elements.
const cards = [
  { id: 'pm_card_visa', label: 'Succeeds', digits: '4242' },
  { id: 'pm_card_chargeDeclined', label: 'Is declined', digits: '0002' },
  { id: 'pm_card_threeDSecure2Required', label: 'Needs 3-D Secure', digits: '3220' },
];

export function PaymentForm() {
  const { cart, context, quote, total, messages } = useCart();
  return (
    <>
      <div className="recipient">
        {cart.shipping_address ? <Address of={cart} /> : <p>We need your address first.</p>}
        <Link href="/checkout">Edit</Link>
      </div>
      <Form action={pay} button={`Pay ${formatMoney(total)}`} disabled={!total || messages.some(({ severity }) => severity === 'error')}>
        {/* cartd opens the checkout only for the items, the address and the total that are on screen. */}
        <input type="hidden" name="context" value={context} />
        <input type="hidden" name="quote" value={quote?.id ?? ''} />
        <input type="hidden" name="total" value={total?.amount ?? ''} />
        <fieldset>
          <legend>Test card</legend>
          {cards.map(({ id, label, digits }, i) => (
            <label key={id}><input type="radio" name="card" value={id} defaultChecked={i === 0} /> {label} <span>•••• {digits}</span></label>
          ))}
        </fieldset>
      </Form>
    </>
  );
}
