'use client';
import { useCart } from 'cartd-client/react';
import type { ReactNode } from 'react';
import { EmptyCart, QuoteMessages } from './cart-contents';
import { Receipt } from './receipt';

/** A form beside a summary of the cart. */
export function CheckoutStep({ step, title, children }: { step: number; title: string; children: ReactNode }) {
  const { lines, subtotal, quote } = useCart();
  if (!lines.length) return <section className="card narrow"><h1>{title}</h1><EmptyCart /></section>;
  return (
    <div className="columns">
      <section className="card">
        <p className="eyebrow">Step {step} of 2</p>
        <h1>{title}</h1>
        {children}
      </section>
      <aside className="card">
        <h2>Your order</h2>
        <QuoteMessages />
        <Receipt lines={lines} subtotal={subtotal} totals={quote} />
      </aside>
    </div>
  );
}
