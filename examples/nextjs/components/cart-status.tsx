'use client';
import { useCart } from 'cartd-client/react';
import { describeProblem } from 'cartd-client/ui';

export function CartStatus() {
  const { unavailable, retrying, pending, error } = useCart();
  let message = '';
  if (unavailable) message = 'The cart is unavailable right now. You can keep browsing.';
  else if (retrying && pending.length) message = 'We cannot reach the shop. Your changes will be saved as soon as we can.';
  else if (error) message = describeProblem(error);
  return <p role="status" className="status">{message}</p>;
}
