import { webhookEndpoint } from 'cartd-client/server';
import { carts } from '@/lib/carts';
import { saveOrder } from '@/lib/orders';
import { sendReminder } from '@/lib/reminders';
import { stripePayments } from '@/lib/stripe';

export const POST = webhookEndpoint({
  'checkout.completed': saveOrder,
  // An abandoned payment keeps its units and its code from other shoppers until it is canceled.
  'checkout.expired': ({ id }) => carts.cancelPayment(id, stripePayments()),
  'cart.abandoned': sendReminder,
});
