// Finishes a payment even if the shopper never returns from 3-D Secure.
import { carts } from '@/lib/carts';
import { stripe, stripePayments } from '@/lib/stripe';

export async function POST(request: Request) {
  const event = await stripe().webhooks
    .constructEventAsync(await request.text(), request.headers.get('Stripe-Signature') ?? '', process.env.STRIPE_WEBHOOK_SECRET ?? '')
    .catch(() => undefined);
  if (!event) return new Response('The signature is invalid.', { status: 400 });

  if (event.type === 'payment_intent.succeeded' || event.type === 'payment_intent.payment_failed') {
    const { id, metadata } = event.data.object;
    try {
      if (metadata.checkout_id) await carts.resumePayment(metadata.checkout_id, stripePayments(), { attempt: Number(metadata.attempt), reference: id });
    } catch (cause) {
      // Never refund here, not even after a 404. After a restore, you may have an order that cartd has lost.
      throw new Error(`Cannot finish payment ${id} of checkout ${metadata.checkout_id}. If this repeats, look for its order.`, { cause });
    }
  }
  return new Response(null, { status: 204 });
}
