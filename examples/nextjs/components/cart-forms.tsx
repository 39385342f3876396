'use client';
import type { Preview } from 'cartd-client';
import { useCart } from 'cartd-client/react';
import { useActionState, type FormEvent, type ReactNode } from 'react';
import { changeCart } from '@/app/actions';

interface Props {
  /** The hidden fields, which describe the command. */
  fields: Record<string, string>;
  preview?: Preview;
  className?: string;
  children: ReactNode;
}

/** Changes the cart in the browser, at once and even offline. Without JavaScript, it posts to the server instead. */
export function CartForm({ fields, preview, className, children }: Props) {
  const { context, submit } = useCart();
  const [message, post] = useActionState(changeCart, undefined);

  function onSubmit(event: FormEvent<HTMLFormElement>) {
    submit(event, { preview });
    event.currentTarget.reset();
  }

  return (
    <form action={post} onSubmit={onSubmit} className={className}>
      {Object.entries({ ...fields, context }).map(([name, value]) => <input key={name} type="hidden" name={name} value={value} />)}
      {children}
      {message && <p role="alert" className="message error toast">{message}</p>}
    </form>
  );
}

export function AddButton({ sku, preview }: { sku: string; preview: Preview }) {
  const quantity = useCart().lines.find((line) => line.sku === sku)?.quantity;
  return (
    <CartForm fields={{ command: 'add', sku, 'metadata.saved_for_later': 'false' }} preview={preview}>
      <button className="button secondary" aria-label={`Add to cart: ${preview.title}`}>
        Add to cart {quantity && <span className="count">{quantity}</span>}
      </button>
    </CartForm>
  );
}
