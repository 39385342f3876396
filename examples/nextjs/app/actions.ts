'use server';
// Each action returns a message for the shopper, or redirects.
import { CartdError } from 'cartd-client/server';
import { describeProblem } from 'cartd-client/ui';
import { revalidatePath } from 'next/cache';
import { redirect } from 'next/navigation';
import { endSession, startSession } from '@/lib/auth';
import { carts } from '@/lib/carts';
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
    return describeProblem(error.problem);
  }
}

/** Handles the delivery form, and the cart's buttons if the browser has not run the page's JavaScript. */
export async function changeCart(_: Message, form: FormData) {
  revalidatePath('/', 'layout');
  const { problem } = await carts.submit(form);
  if (problem) return describeProblem(problem);
  redirect(form.has('shipping_option') ? '/pay' : '/cart');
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
        return describeProblem(result.problem, { lines: checkout.line_items });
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
  return attempt(async () => {
    const restored = await carts.restore(text(form, 'code'));
    if (!restored) return 'This link has expired, or its cart is empty.';
    const missing = restored.report.left_out.map(({ title, sku }) => title ?? sku);
    if (missing.length) return `We could not add ${missing.join(', ')}. Anything else is in your cart.`;
    redirect('/cart');
  });
}

export async function logIn(_: Message, form: FormData) {
  const name = text(form, 'name');
  if (!name || name.length > 40) return 'Enter a name of up to 40 characters.';
  await startSession(name); // The next call to `carts` merges the guest's cart.
  redirect('/cart');
}

export async function logOut() {
  await carts.logOut(); // It needs the customer's id, so the session ends afterward.
  await endSession();
  redirect('/');
}
