'use server';
// Each action returns a message for the shopper, or redirects.
import { CartdError } from 'cartd-client/server';
import { revalidatePath } from 'next/cache';
import { redirect } from 'next/navigation';
import { endSession, startSession } from '@/lib/auth';
import { carts } from '@/lib/carts';
import { describeShortage, format, tooMany } from '@/lib/text';
import { stripePayments } from '@/lib/stripe';

type Message = string | undefined;

const text = (form: FormData, name: string) => `${form.get(name) ?? ''}`.trim();

/** Runs `work`, renders the page again with the latest cart, and returns the reason if cartd rejects a request. */
async function attempt(work: () => Promise<Message>) {
  revalidatePath('/', 'layout');
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof CartdError)) throw error;
    const { type, cart, quote, detail, max_quantity } = error.problem;
    if (max_quantity !== undefined) return tooMany(max_quantity);
    if (type === '/problems/checkout-conflict' && quote) {
      // The stock already shows a sale once its order is saved. Until then, only the hold does.
      const shortage = quote.messages.find(({ code }) => code === 'hold_unavailable' || code === 'quantity_unavailable');
      if (shortage) return describeShortage({ available: shortage.max_quantity, ...shortage }, cart?.line_items ?? []);
      const total = quote.total ? ` The total is ${format(quote.total)}.` : '';
      return `Your order has changed, so we did not start this payment. Check the items and the address.${total}`;
    }
    return error.unavailable ? 'The cart is unavailable. Try again in a moment.' : detail;
  }
}

/** Handles the cart's buttons if the browser has not run the page's JavaScript. */
export async function changeCart(_: Message, form: FormData) {
  return attempt(async () => {
    const command = text(form, 'command');
    const value = text(form, 'value');
    const seen = { context: text(form, 'context') };
    if (command === 'add') await carts.add({ sku: value });
    if (command === 'decrement') await carts.decrement({ sku: value }, 1, seen);
    if (command === 'remove') await carts.remove({ sku: value }, seen);
    if (command === 'applyCode') await carts.applyCode(value);
    if (command === 'removeCode') await carts.removeCode(value, seen);
    redirect('/cart');
  });
}

export async function saveDelivery(_: Message, form: FormData) {
  return attempt(async () => {
    const [name, line1, postal_code, city, country] = ['name', 'line1', 'postal_code', 'city', 'country'].map((field) => text(form, field));
    await carts.update({ email: text(form, 'email'), shipping_address: { name, line1, postal_code, city, country }, shipping_option: text(form, 'shipping') });
    redirect('/pay');
  });
}

export async function pay(_: Message, form: FormData) {
  return attempt(async () => {
    const seen = { context: text(form, 'context'), quoteId: text(form, 'quote'), expectedTotal: Number(form.get('total')) };
    const checkout = await carts.checkout(seen);
    const result = await carts.pay(checkout.id, stripePayments(text(form, 'card')));
    switch (result.status) {
      case 'declined':
        return result.message ?? 'The payment was declined. Try another way to pay.';
      case 'unpaid':
        return 'The payment did not go through. Try again.';
      case 'unavailable':
        return describeShortage(result.problem, checkout.line_items);
      case 'action-required':
        redirect(result.url);
      case 'processing':
        // An earlier checkout may be for other goods, so its page is no response to this purchase.
        if (result.checkoutId !== checkout.id) return 'An earlier payment for this cart is still in progress, so we did not start this one. Try again in a moment.';
        redirect(`/orders/${checkout.id}`);
      default:
        redirect(`/orders/${checkout.id}`);
    }
  });
}

export async function restoreCart(_: Message, form: FormData) {
  return attempt(async () => ((await carts.restore(text(form, 'code'))) ? redirect('/cart') : 'This link has expired, or its cart is empty.'));
}

export async function logIn(_: Message, form: FormData) {
  const name = text(form, 'name');
  if (!name || name.length > 40) return 'Enter a name of up to 40 characters.';
  await startSession(name); // The next call to `carts` merges the guest's cart.
  redirect('/cart');
}

export async function logOut() {
  await endSession();
  await carts.logOut();
  redirect('/');
}
