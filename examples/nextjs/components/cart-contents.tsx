'use client';
import { useCart } from 'cartd-client/react';
import { describeMessage, isSavedForLater, type QuotedLine } from 'cartd-client/ui';
import Link from 'next/link';
import { CartForm } from './cart-forms';
import { Line, Totals } from './receipt';

export function CartContents() {
  const { cart, lines } = useCart();
  const saved = cart.line_items.filter(isSavedForLater);
  return (
    <>
      {lines.length ? <Order /> : <EmptyCart />}
      {saved.length > 0 && <section className="stack" aria-label="Saved for later"><h2>Saved for later</h2><Lines lines={saved} saved /></section>}
    </>
  );
}

function Lines({ lines, saved }: { lines: QuotedLine[]; saved?: boolean }) {
  const move = saved ? 'Move to cart' : 'Save for later';
  return (
    <ul className="lines">
      {lines.map(({ sku, title, quantity }, i) => (
        <Line key={sku} line={lines[i]}>
          <div className="quantity">
            <CartForm fields={{ command: 'decrement', sku }}><button className="round" aria-label={`One less: ${title}`}>−</button></CartForm>
            <output aria-label={`Quantity: ${title}`}>{quantity}</output>
            <CartForm fields={{ command: 'add', sku }}><button className="round" aria-label={`One more: ${title}`}>+</button></CartForm>
            <CartForm fields={{ command: 'updateLine', sku, 'metadata.saved_for_later': `${!saved}` }} className="move">
              <button className="link small" aria-label={`${move}: ${title}`}>{move}</button>
            </CartForm>
            <CartForm fields={{ command: 'remove', sku }}><button className="link small" aria-label={`Remove ${title}`}>Remove</button></CartForm>
          </div>
        </Line>
      ))}
    </ul>
  );
}

function Order() {
  const { cart, lines, subtotal, quote } = useCart();
  return (
    <>
      <Lines lines={lines} />
      <CartForm fields={{ command: 'applyCode' }} className="code">
        <input name="code" aria-label="Discount code" placeholder="Discount code" required maxLength={64} autoComplete="off" />
        <button className="button secondary">Apply</button>
      </CartForm>
      {cart.discount_codes?.map((code) => (
        <CartForm key={code} fields={{ command: 'removeCode', code }}>
          <button className="chip" aria-label={`Remove the code ${code}`}><bdi>{code}</bdi> ×</button>
        </CartForm>
      ))}
      <QuoteMessages />
      <Totals subtotal={subtotal} totals={quote} />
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
  const { lines, messages, quoteStatus, requestQuote } = useCart();
  return (
    <>
      {messages.filter(({ code }) => code !== 'delivery_missing').map((message, i) => (
        <p key={i} className={`message ${message.severity}`}>{describeMessage(message, { lines })}</p>
      ))}
      {quoteStatus === 'outdated' && (
        <p className="message">Prices have changed. <button className="link" onClick={() => requestQuote()}>Update the total</button></p>
      )}
    </>
  );
}
