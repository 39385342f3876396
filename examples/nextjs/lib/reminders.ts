import type { Cart, WebhookEvent } from 'cartd-client/server';
import { carts } from './carts';
import { db } from './db';
import { shopURL } from './settings';

/** Reminds a shopper of an abandoned cart. A real shop sends an email instead of printing it. */
export async function sendReminder(cart: Cart, event: WebhookEvent) {
  if (!cart.email || db().prepare('SELECT 1 FROM reminders WHERE event_id = ?').get(event.id)) return;
  // A customer finds the cart by logging in. A guest needs a secret.
  const path = cart.customer_id ? '/login' : `/reminder/${(await carts.createReminder(cart.id)).code}`;
  console.log(`Reminder for ${cart.email}: your cart is waiting at ${shopURL}${path}`);
  db().prepare('INSERT OR IGNORE INTO reminders VALUES (?)').run(event.id);
}
