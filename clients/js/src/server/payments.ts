// Collects a checkout's total exactly once.
//
// These rules make every step safe to repeat, also after a crash or from two requests at once:
// - A payment is confirmed only after its reference is stored in a pending attempt, so it can always be found again.
// - An attempt is failed only when its payment can no longer take money.
// - A payment is refunded only after cartd has rejected it for good.
// - A checkout is reported as unpaid only if it has no pending attempt.
// - A managed attempt belongs to cartd's payment endpoint, so it causes no call to the provider and no write.
//
// api/shop is the same helper in Go. Both run the scenarios in api/shop/testdata/payments.json.
import type { components } from '../openapi.gen.js';
import type { Checkout } from '../types.js';
import { CartdError, cartdError } from './error.js';
import type { Payment, PaymentProvider, PaymentResult, PaymentStatus } from './provider.js';
import { Deadline, segment, type Transport } from './transport.js';

type Attempt = components['schemas']['PaymentAttempt'];
type StoredAttempt = components['schemas']['Payment'];

/** The result of a step that starts no attempt, and throws if the outcome is unknown. */
export type KnownPaymentResult = Exclude<PaymentResult, { status: 'unknown' | 'unavailable' }>;

export interface PaymentSettings {
  transport: Transport;
  /** The deadline of each call to cartd, in ms. */
  timeout: number;
  orderId?: (checkout: Checkout) => string | Promise<string>;
  onError(error: unknown): void;
}

/** How often `pay` starts over after it has ended an earlier attempt. Only concurrent calls need more than two. */
const maxRestarts = 4;

/** How long after the start of an attempt its payment may stay unconfirmed before it is canceled, in ms. */
const confirmationPeriod = 60_000;

const isConflict = (error: unknown): error is CartdError => error instanceof CartdError && error.problem.status === 409;

function ignoreConflict(error: unknown) {
  if (!isConflict(error)) throw error;
  return undefined;
}

/** The payments of one checkout. */
export class Payments {
  readonly #settings: PaymentSettings;
  readonly #id: string;
  readonly #provider: PaymentProvider;

  constructor(settings: PaymentSettings, checkoutId: string, provider: PaymentProvider) {
    this.#settings = settings;
    this.#id = checkoutId;
    this.#provider = provider;
  }

  /** Charges the shopper. It throws only if it has not confirmed a payment. */
  async pay(): Promise<PaymentResult> {
    for (let restarts = 0; restarts <= maxRestarts; restarts++) {
      const result = await this.#try();
      if (result) return result;
    }
    throw cartdError(409, '/problems/payment-pending', 'Another payment for this cart is in progress.');
  }

  /** Acts on the present state of the latest payment, or of the `given` one. It never charges the shopper. */
  async resume(given?: Pick<Payment, 'attempt' | 'reference'>): Promise<KnownPaymentResult> {
    const checkout = await this.#read();
    const latest = latestAttempt(checkout);
    const { attempt, reference } = given ?? latest ?? {};
    if (attemptsOf(checkout).some((stored) => stored.managed && stored.attempt === attempt)) return resultOf(checkout);
    if (!attempt || !reference) {
      const interrupted = latest?.state === 'pending' && !latest.reference && isOverdue(latest);
      return interrupted ? this.cancel() : resultOf(checkout);
    }
    const payment = this.#payment(checkout, attempt, reference);
    if (stateOf(checkout, payment) === 'completed' && !this.#provider.capture) return this.#finish(checkout, payment);
    return this.#settle(checkout, payment, await this.#provider.retrieve(payment));
  }

  /** Ends the pending attempt, if any. If its payment has already taken the money, it completes the checkout instead. */
  async cancel(): Promise<KnownPaymentResult> {
    const checkout = await this.#read();
    if (checkout.payment?.state !== 'pending') return this.resume();
    const { attempt, reference, managed } = checkout.payment;
    if (managed) return resultOf(checkout);
    // Another request may be between creating the payment and confirming it. The idempotency key finds that payment.
    const found = reference ?? (await this.#create(checkout, checkout.payment as Attempt).catch(async (error) => {
      if ((await this.#read()).payment?.state === 'pending') throw error;
    }));
    if (!found) return this.resume();
    const payment = this.#payment(checkout, attempt, found);
    return this.#settle(checkout, payment, await this.#cancel(payment));
  }

  /** Makes one attempt. It returns undefined if it only cleared the way for the next. */
  async #try(): Promise<PaymentResult | undefined> {
    const checkout = await this.#read();
    if (checkout.state === 'completed') return this.resume();
    const { total, payment: latest } = checkout;
    if (latest?.managed && latest.state === 'pending') return resultOf(checkout);
    if (!total) throw cartdError(422, '/problems/validation-failed', 'The checkout has no total, so it cannot be paid.');
    // cartd completes an expired checkout for the sake of late payments, and a total of zero has none.
    if (total.amount === 0 && checkout.state !== 'open') return { status: 'closed', soldBy: checkout.sold_by, refunded: false };

    let attempt: Attempt;
    try {
      if (total.amount === 0) return { status: 'completed', checkout: await this.#complete(checkout) };
      attempt = await this.#call('POST', '/payments');
    } catch (error) {
      if (!isConflict(error)) throw error;
      return this.#blocked(error);
    }

    if (attempt.managed) return { status: 'processing', checkoutId: this.#id };
    const reference = attempt.reference ?? (await this.#create(checkout, attempt));
    if (!reference) return undefined;
    const payment = this.#payment(checkout, attempt.attempt, reference);
    const pending = { ...checkout, payment: { ...attempt, reference } } as Checkout;
    try {
      let status: PaymentStatus = attempt.reference ? await this.#provider.retrieve(payment) : { status: 'unpaid' };
      if (['action-required', 'declined', 'canceled'].includes(status.status)) {
        // The shopper gave up on the earlier payment, and may have chosen another card.
        const result = await this.#settle(pending, payment, await this.#cancel(payment));
        return result.status === 'unpaid' ? undefined : result;
      }
      if (status.status === 'unpaid') status = await this.#confirm(payment);
      return await this.#settle(pending, payment, status);
    } catch (error) {
      this.#settings.onError(error);
      return { status: 'unknown', error };
    }
  }

  /** Handles a 409 for a checkout that has taken no money in this call. */
  async #blocked({ problem }: CartdError): Promise<PaymentResult | undefined> {
    if (problem.type === '/problems/hold-unavailable') return { status: 'unavailable', problem };
    if (problem.type === '/problems/payment-pending' && problem.checkout_id) {
      const other = await new Payments(this.#settings, problem.checkout_id, this.#provider).cancel();
      return other.status === 'processing' ? other : undefined;
    }
    // An expired checkout may still have a pending attempt, and another request may have completed this one.
    const result = await this.cancel();
    return result.status === 'unpaid' ? { status: 'closed', soldBy: problem.sold_by, refunded: false } : result;
  }

  /** Creates the attempt's payment and stores its reference. It returns undefined if the attempt has ended meanwhile. */
  async #create(checkout: Checkout, { attempt, idempotency_key: idempotencyKey }: Attempt) {
    let reference: string;
    try {
      reference = await this.#provider.create({ checkoutId: this.#id, attempt, total: checkout.total!, idempotencyKey });
    } catch (error) {
      // A provider replays an error for the same key, so this attempt could block the cart for days. Without a
      // reference, nothing can have been confirmed.
      const { payment } = await this.#read();
      if (payment?.attempt === attempt && payment.reference) return payment.reference;
      await this.#fail(checkout, attempt);
      throw error;
    }
    const stored = await this.#call<Attempt>('PATCH', `/payments/${attempt}`, { reference }).catch(ignoreConflict);
    return stored?.state === 'pending' ? reference : undefined;
  }

  /** Confirms a payment. If that fails, as when the response is lost, it asks the provider what happened. */
  async #confirm(payment: Payment) {
    try {
      return await this.#provider.confirm(payment);
    } catch (error) {
      const status = await this.#provider.retrieve(payment);
      if (status.status === 'unpaid') throw error; // The request may still be on its way.
      return status;
    }
  }

  /** Cancels a payment, and returns its status afterward. That is not `canceled` if it was too late. */
  async #cancel(payment: Payment): Promise<PaymentStatus> {
    try {
      await this.#provider.cancel(payment);
    } catch (error) {
      const status = await this.#provider.retrieve(payment);
      if (['canceled', 'paid', 'processing'].includes(status.status)) return status;
      // A declined capture may leave nothing to cancel. The payment is harmless, because only a capture takes money.
      if (status.status === 'declined' && this.#provider.capture) return { status: 'canceled' };
      throw error;
    }
    return this.#verify(payment, { status: 'canceled' }, ['paid', 'processing']);
  }

  /**
   * Returns the status of a payment after the provider has accepted a capture or cancellation. The provider's reads may
   * lag or fail, so only one of the `contrary` statuses overrides the `expected` one.
   */
  async #verify(payment: Payment, expected: PaymentStatus, contrary: PaymentStatus['status'][]) {
    try {
      const status = await this.#provider.retrieve(payment);
      return contrary.includes(status.status) ? status : expected;
    } catch (error) {
      this.#settings.onError(error);
      return expected;
    }
  }

  /** Brings the checkout in line with the status of one of its payments. */
  async #settle(checkout: Checkout, payment: Payment, status: PaymentStatus): Promise<KnownPaymentResult> {
    const state = stateOf(checkout, payment);
    switch (status.status) {
      case 'paid':
        return this.#collect(checkout, payment);
      case 'authorized':
        // The attempt guarantees the sale. If the sale came first, a concurrent cancellation could leave it unpaid.
        if (state === 'pending' || state === 'completed') return this.#settle(checkout, payment, await this.#capture(payment));
        break;
      case 'processing':
        return { status: 'processing', checkoutId: this.#id };
      case 'canceled':
        return resultOf(state === 'pending' ? await this.#fail(checkout, payment.attempt) : checkout);
      case 'unpaid':
        // A confirmation may be in flight. Only a cancellation rules that out, but it would also stop a concurrent `pay`.
        if (state === 'pending' && !isOverdue(checkout.payment!)) return { status: 'processing', checkoutId: this.#id };
        break;
      case 'action-required':
        if (state === 'pending') return status;
    }
    const after = await this.#cancel(payment);
    const result = await this.#settle(checkout, payment, after);
    return status.status === 'declined' && result.status === 'unpaid' ? status : result;
  }

  /** Completes the checkout with a successful payment, or returns the money if that is no longer possible. */
  async #collect(checkout: Checkout, payment: Payment): Promise<KnownPaymentResult> {
    // A second payment under one attempt, which only a provider without idempotency can produce, must not buy anything.
    const duplicate = stateOf(checkout, payment) === 'duplicate';
    const sold = duplicate ? undefined : await this.#sell(checkout, payment);
    if (sold) return this.#finish(sold, payment);
    await this.#provider.refund(payment);
    const latest = await this.#read();
    return { status: 'closed', soldBy: latest.state === 'completed' ? latest.id : latest.sold_by, refunded: true };
  }

  /** Returns the result for a checkout that `paying` has completed, after it has canceled or refunded a later payment. */
  async #finish(checkout: Checkout, paying: Payment): Promise<KnownPaymentResult> {
    const latest = latestAttempt(checkout);
    if (latest?.reference && !latest.managed && latest.attempt > paying.attempt) {
      const surplus = this.#payment(checkout, latest.attempt, latest.reference);
      await this.#settle(checkout, surplus, await this.#provider.retrieve(surplus));
    }
    return { status: 'completed', checkout };
  }

  /**
   * Completes the checkout, even if the attempt has failed meanwhile. It returns undefined only if the attempt can never
   * complete it, so that a concurrent call cannot sell what this one refunds.
   */
  async #sell(checkout: Checkout, { attempt }: Payment) {
    try {
      return await this.#complete(checkout, attempt);
    } catch (error) {
      if (!isConflict(error)) throw error;
      if (error.problem.refund) return undefined;
      // This rejection would last only until the other checkout's attempt ends.
      if (error.problem.type === '/problems/payment-pending') await this.#call('POST', '/cancel').catch(ignoreConflict);
    }
    // The attempt may have completed the checkout with another order id, or just before the cancellation.
    return this.#call<Checkout>('POST', '/complete', { attempt }).catch((error) => {
      if (isConflict(error) && error.problem.refund) return undefined;
      throw error;
    });
  }

  /** Captures a payment, and returns its status afterward. */
  async #capture(payment: Payment): Promise<PaymentStatus> {
    if (!this.#provider.capture) throw new TypeError('the payment provider reported `authorized`, but has no `capture` method');
    try {
      await this.#provider.capture(payment);
    } catch (error) {
      const status = await this.#provider.retrieve(payment);
      if (status.status === 'authorized') throw error;
      return status;
    }
    return this.#verify(payment, { status: 'paid' }, ['declined', 'canceled', 'processing']);
  }

  async #complete(checkout: Checkout, attempt?: number) {
    return this.#call<Checkout>('POST', '/complete', { attempt, order_id: await this.#settings.orderId?.(checkout) });
  }

  /** Fails the pending attempt, and returns the checkout as it is afterward. */
  async #fail(checkout: Checkout, attempt: number): Promise<Checkout> {
    const { state } = await this.#call<Attempt>('POST', `/payments/${attempt}/fail`);
    // In any other state, the checkout was closed meanwhile, perhaps by an earlier attempt's late payment.
    return state === 'failed' ? { ...checkout, payment: { ...checkout.payment!, state } } : this.#read();
  }

  #read() {
    return this.#call<Checkout>('GET');
  }

  #payment(checkout: Checkout, attempt: number, reference: string): Payment {
    return { checkoutId: this.#id, attempt, reference, total: checkout.total! };
  }

  async #call<T>(method: string, action = '', body?: object) {
    const { transport, timeout } = this.#settings;
    const path = `/checkouts/${segment(this.#id)}${action}`;
    return (await transport.call<T>({ method, path, body, asShop: true, deadline: new Deadline(timeout), rounds: Infinity })).body;
  }
}

/** Returns the attempts that cartd shows, in order. */
function attemptsOf({ payment, other_payments = [] }: Checkout): StoredAttempt[] {
  return payment ? [payment, ...other_payments].sort((a, b) => a.attempt - b.attempt) : [];
}

const latestAttempt = (checkout: Checkout) => attemptsOf(checkout).at(-1);

const isOverdue = ({ started_at }: StoredAttempt) => Date.now() - Date.parse(started_at) >= confirmationPeriod;

/**
 * Returns the state of the attempt that `payment` belongs to. It is 'ended' if cartd does not show that attempt, and
 * 'duplicate' if the attempt has another payment.
 */
function stateOf(checkout: Checkout, { attempt, reference }: Payment) {
  const stored = attemptsOf(checkout).find((other) => other.attempt === attempt);
  if (!stored) return 'ended';
  return stored.reference && stored.reference !== reference ? 'duplicate' : stored.state;
}

/** Returns the result that follows from the checkout alone. */
function resultOf(checkout: Checkout): KnownPaymentResult {
  if (checkout.state === 'completed') return { status: 'completed', checkout };
  if (checkout.payment?.state === 'pending') return { status: 'processing', checkoutId: checkout.id };
  return checkout.state === 'open' && !checkout.sold_by ? { status: 'unpaid' } : { status: 'closed', soldBy: checkout.sold_by, refunded: false };
}
