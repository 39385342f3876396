import type { Checkout } from 'cartd-client/server';
import { db } from './db';

/**
 * Records a sale, and moves its units from `stock` to `booked`. Their sum is the sales limit and must not change, so the
 * stock becomes negative if it was lowered during the payment. A repeated call does nothing, because a webhook can arrive twice.
 */
export function saveOrder(checkout: Checkout) {
  db().exec('BEGIN IMMEDIATE');
  try {
    const { changes } = db().prepare('INSERT OR IGNORE INTO orders (checkout_id, checkout) VALUES (?, ?)').run(checkout.id, JSON.stringify(checkout));
    const holds = changes ? checkout.holds : [];
    for (const { key, quantity } of holds ?? []) {
      if (!key?.startsWith('sku:')) continue;
      db().prepare('UPDATE products SET stock = stock - ?, booked = booked + ? WHERE sku = ?').run(quantity, quantity, key.slice('sku:'.length));
    }
    db().exec('COMMIT');
  } catch (error) {
    db().exec('ROLLBACK');
    throw error;
  }
}

export function findOrder(checkoutId: string) {
  const row = db().prepare('SELECT * FROM orders WHERE checkout_id = ?').get(checkoutId) as { number: number; checkout: string } | undefined;
  return row && { number: 1000 + row.number, checkout: JSON.parse(row.checkout) as Checkout };
}
