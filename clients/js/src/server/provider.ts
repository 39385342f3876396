// The interface between `pay` and a payment provider.
import type { Checkout, Money, Problem } from '../types.js';

export interface PaymentRequest {
  checkoutId: string;
  attempt: number;
  /** The amount to collect, in the minor unit of ISO 4217. For some currencies, a provider may use another unit. */
  total: Money;
}

export interface Payment extends PaymentRequest {
  /** The provider's id for the payment, as returned by `create`. */
  reference: string;
}

/** The state of a payment at the provider. */
export type PaymentStatus =
  /** It has not been confirmed. */
  | { status: 'unpaid' }
  /** The shopper must go to `url`, as for 3-D Secure or a bank's own page. */
  | { status: 'action-required'; url: string }
  /** The provider will report the outcome soon. Until then, no other checkout of the cart can be paid. */
  | { status: 'processing' }
  /** The money is reserved, and `capture` will take it. */
  | { status: 'authorized' }
  /** The money was taken, or the shop accepts the order without it, as for a bank transfer. */
  | { status: 'paid' }
  /** It failed, but could still be confirmed again. */
  | { status: 'declined'; message?: string }
  /** It can never take money. */
  | { status: 'canceled' };

/** A payment provider. A method throws if it does not know the outcome. Each may be called again, also concurrently. */
export interface PaymentProvider {
  /**
   * Creates a payment that cannot take money before `confirm`, and returns its id. The same `idempotencyKey` must return
   * the same payment, so send the provider nothing that changes between calls, such as the card.
   */
  create(request: PaymentRequest & { idempotencyKey: string }): Promise<string>;
  /** Charges the shopper's payment method. A payment must take money at most once, however often it is confirmed. */
  confirm(payment: Payment): Promise<PaymentStatus>;
  retrieve(payment: Payment): Promise<PaymentStatus>;
  /**
   * Prevents the payment from taking money. It may throw if it is too late, or if the payment is already canceled. If it
   * returns, the payment counts as canceled, unless `retrieve` then reports `paid` or `processing`.
   */
  cancel(payment: Payment): Promise<unknown>;
  /** Returns the money of a payment that did not buy anything. It must refund a payment only once. */
  refund(payment: Payment): Promise<unknown>;
  /**
   * Takes the money of an `authorized` payment. Only providers that report that status need it. If it returns, the payment
   * counts as paid, unless `retrieve` then reports `declined`, `canceled` or `processing`.
   */
  capture?(payment: Payment): Promise<unknown>;
}

export type PaymentResult =
  /** The checkout is sold and paid for. */
  | { status: 'completed'; checkout: Checkout }
  /** Send the shopper to `url`, and call `resumePayment` when they return. */
  | { status: 'action-required'; url: string }
  /** The payment of `checkoutId`, which may be an earlier checkout of the cart, can still succeed. Call `resumePayment` later. */
  | { status: 'processing'; checkoutId: string }
  /** The payment failed, and took no money. `pay` can be called again. */
  | { status: 'declined'; message?: string }
  /** No payment has taken money, and none is in progress. `pay` can be called again. */
  | { status: 'unpaid' }
  /** This checkout cannot be paid. `soldBy` is the checkout that was sold instead, which may be this one. */
  | { status: 'closed'; soldBy?: string; refunded: boolean }
  /**
   * A limited product, code or other hold does not fit. Nothing was charged, and the checkout stays open. The problem may
   * name a `line_item_id`, with the units that are `available`, or a `discount_code`. If `payments_pending` is true, the
   * hold would fit if other payments failed, so a later `pay` may succeed.
   */
  | { status: 'unavailable'; problem: Problem }
  /** The shopper may have been charged. Call `resumePayment`. Calling `pay` again is safe too. */
  | { status: 'unknown'; error: unknown };
