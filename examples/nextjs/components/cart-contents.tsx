'use client';
import { useCart } from 'cartd-client/react';
import Link from 'next/link';
import { describe, format } from '@/lib/text';
import { CartForm } from './cart-forms';
import { Totals } from './receipt';

export function CartContents() {
  const { cart, quote } = useCart();
  if (!cart.line_items.length) return <EmptyCart />;
  return (
    <>
      <ul className="lines">
        {cart.line_items.map(({ sku, title, image_url, quantity, subtotal }) => (
          <li key={sku}>
            <img src={image_url ?? undefined} alt="" />
            <div>
              <bdi>{title ?? sku}</bdi>
              <div className="quantity">
                <CartForm command="decrement" value={sku}><button className="round" aria-label={`One less: ${title}`}>−</button></CartForm>
                <output aria-label={`Quantity: ${title}`}>{quantity}</output>
                <CartForm command="add" value={sku}><button className="round" aria-label={`One more: ${title}`}>+</button></CartForm>
                <CartForm command="remove" value={sku}><button className="link small" aria-label={`Remove ${title}`}>Remove</button></CartForm>
              </div>
            </div>
            <span>{format(subtotal)}</span>
          </li>
        ))}
      </ul>
      <CartForm command="applyCode" className="code">
        <input name="value" aria-label="Discount code" placeholder="Discount code" required maxLength={64} autoComplete="off" />
        <button className="button secondary">Apply</button>
      </CartForm>
      {cart.discount_codes?.map((code) => (
        <CartForm key={code} command="removeCode" value={code}>
          <button className="chip" aria-label={`Remove the code ${code}`}><bdi>{code}</bdi> ×</button>
        </CartForm>
      ))}
      <QuoteMessages />
      <Totals subtotal={cart.subtotal} totals={quote} />
      <Link href="/checkout" className="button">Check out</Link>
    </>
  );
}

export function EmptyCart() {
  const { unavailable } = useCart();
  return (
    <>
      <p className="muted">{unavailable ? 'We cannot show your cart at the moment. Nothing in it is lost.' : 'Your cart is empty.'}</p>
      <Link href="/" className="button secondary">Browse the shop</Link>
    </>
  );
}

/** Shows changed prices, missing stock, invalid codes and problems with the delivery. */
export function QuoteMessages() {
  const { cart, messages, quoteStatus, requestQuote } = useCart();
  const titleOf = (id?: string) => id && cart.line_items.find((line) => line.id === id)?.title;
  return (
    <>
      {messages.filter(({ code }) => code !== 'delivery_missing').map((message, i) => (
        <p key={i} className={`message ${message.severity}`}>
          {titleOf(message.line_item_id) && <strong>{titleOf(message.line_item_id)}: </strong>}
          {describe(message)}
        </p>
      ))}
      {quoteStatus === 'outdated' && (
        <p className="message">Prices have changed. <button className="link" onClick={() => requestQuote()}>Update the total</button></p>
      )}
    </>
  );
}
