// Takes a checkout through the shop's payment endpoint, and follows its payment after the shopper has returned.
import { sold } from '../buyer.js';
import { errorOf, sleep, withJitter, type Failure } from '../request.js';
import type { ShopClient } from '../shop.js';
import type { PayResult, Problem } from '../types.js';
import type { Choices } from './choices.js';
import { navigate, type Entry } from './controls.js';
import type { Label } from './language.js';
import type { StartedPayment } from './started-payment.js';

/** The parameter of the page's URL that names the checkout. The shop's endpoint adds it to the provider's return URL. */
const parameter = 'cartd_checkout';

/** The pause between checks of a payment that is processing, and how long they go on, in ms. */
const pollInterval = 2000;
const pollTime = 60_000;

/** How often a check may fail if the shopper is not waiting for it. The next page view checks again. */
const maxBackgroundFailures = 2;

/** A problem that the cart describes with the shop's message, or else with a label. */
export type PaymentProblem = Problem & {
  label?: Exclude<Label, 'cart_unreachable' | `link_${string}` | 'storage_stalled' | 'total_later' | 'total_pending' | 'total_ready'>;
  message?: string;
  /** For `payment-pending`, whether the provider is processing the earlier payment, which can take days. */
  processing?: boolean;
  /** The checkout whose payment has this result. */
  resultOf?: string;
};

/**
 * What the cart shows instead of its lines:
 * - `payment_waiting`: the payment is being checked.
 * - `payment_unconfirmed`: it was still processing when the checks ended, or they failed.
 * - `payment_open`: the shopper has not paid yet.
 * - `payment_unknown`: this browser may not see the checkout.
 * - `thanks`: the order is placed.
 */
export type Step = Extract<Label, 'payment_waiting' | 'payment_unconfirmed' | 'payment_open' | 'payment_unknown' | 'thanks'>;

/** The part of the model that a payment uses. `client`, `startedPayment` and `choices` are set before `opened` resolves. */
interface PaymentModel {
  readonly opened: Promise<ShopClient>;
  readonly client?: ShopClient;
  readonly startedPayment?: StartedPayment;
  readonly choices?: Choices;
  readonly payingView?: EventTarget;
  readonly paying: boolean;
  problem?: PaymentProblem;
  notify(): void;
}

export const checkoutInURL = (): string | undefined => new URLSearchParams(globalThis.location?.search).get(parameter)?.match(/^[\w-]+/)?.[0];

const isWebURL = (url = '') => /^https?:\/\//i.test(url);

/** Returns the `fields` of a payment. The values of controls that share a name are joined. */
function fieldsOf(entries: Entry[]): Record<string, string> {
  const valuesOf = (name: string) => entries.filter(([other]) => other === name).map(([, value]) => value);
  return Object.fromEntries(entries.map(([name]) => [name, valuesOf(name).join(', ')]));
}

/** Returns the problem of a result that leaves the shopper with the cart, and undefined for any other result. */
function problemOf({ status, url, message, checkout }: PayResult): PaymentProblem | undefined {
  const detail = `The payment is ${status}.`;
  if (status === 'unpaid') return { detail, label: 'payment_failed', message, resultOf: checkout.id };
  if (status === 'closed') return { detail, label: checkout.sold_by ? 'payment_replaced' : 'payment_closed' };
  if (status === 'action-required' && !isWebURL(url)) return { detail, label: 'payment_unavailable' };
  return undefined;
}

/** Rethrows an error of `pay` with the details that select its text. */
async function explain(error: Failure, client: ShopClient): Promise<never> {
  const problem: PaymentProblem = { ...error.problem! };
  if (problem.status === 429) problem.label = 'payment_limit';
  else if (![401, 409, 422].includes(problem.status!)) problem.label = 'payment_unavailable';

  if (problem.type === '/problems/payment-pending' && problem.checkout_id) {
    const blocking = await client.readCheckout(problem.checkout_id).catch(() => undefined);
    problem.processing = blocking?.payment?.processing;
  }
  throw Object.assign(error, { problem });
}

export class Payment {
  step?: Step;
  /** The result that the steps `thanks` and `payment_open` show. */
  result?: PayResult;
  /** Whether the cart has yet to open, and to move the focus to the step or the problem. */
  needsAttention = false;
  readonly #model: PaymentModel;
  /** The checkout that `step` is about. */
  #id?: string;
  /** The number of the latest run of checks. An earlier run ends without an effect. */
  #run = 0;
  /** The last checkout for which `cartd-order` was dispatched. */
  #reported?: string;
  /** The page's URL when `#id` was set. */
  #href?: string;

  constructor(model: PaymentModel) {
    this.#model = model;
    // The shopper may have paid in another tab or app, or come back with the Back button.
    document.addEventListener('visibilitychange', () => !document.hidden && this.step !== 'thanks' && this.check());
  }

  /** Pays for a checkout, and reports whether the page is being left for the provider's. */
  async start(id: string, entries: Entry[], target: string | null): Promise<boolean> {
    const client = this.#model.client!;
    const pay = () => client.payCheckout(id, { fields: fieldsOf(entries) });
    // If only the response was lost, the order may be placed. Repeating the request is safe, and returns that result.
    const result = await pay()
      .catch((error: Failure) => (error.problem?.type || error.retryAfter ? Promise.reject(error) : pay()))
      .catch((error: Failure) => explain(error, client));
    const problem = problemOf(result);
    if (problem) throw errorOf(problem);
    this.#model.choices!.keep(result.checkout);
    if (result.status === 'action-required') {
      this.#run++; // A check of the previous attempt must not forget this one.
      await this.#model.startedPayment!.remember(id);
      // The Back button may have restored this page while the request was in flight.
      if (this.#model.paying) navigate(result.url!, target);
      return this.#model.paying;
    }
    this.#follow(id);
    this.#show(result);
    if (result.status !== 'completed') void this.check();
    return false;
  }

  /** Returns to the provider's page of the open payment. */
  async resume(target: string | null): Promise<void> {
    const { checkout, url } = this.result!;
    await this.#model.startedPayment!.remember(checkout.id);
    navigate(url!, target);
  }

  /** Follows the checkout that the page's URL names, or else looks for a payment that this browser has started. */
  readURL(): void {
    const id = checkoutInURL();
    const unchanged = id ? id === this.#id : location.href === this.#href;
    if (unchanged) return;
    this.#follow(id);
    void this.check();
  }

  /** Returns to the cart. A reload then shows the cart too. */
  dismiss = (): void => {
    if (this.#id) this.#follow();
  };

  /** Checks the payment at the shopper's request. */
  checkAgain = (): void => {
    this.#set('payment_waiting');
    void this.check();
  };

  /** Checks the payment, if there is one, until it has a result or the time is up. */
  async check(): Promise<void> {
    const run = ++this.#run;
    const deadline = performance.now() + pollTime;
    const client = await this.#model.opened;
    const id = this.#id ?? (await this.#startedId());
    let failures = 0;
    // Only the first response may have the shop's message, so a run that has been replaced must not ask.
    while (id && run === this.#run) {
      const outcome = await client.settleCheckout(id).catch((error: Failure) => error);
      if (run !== this.#run) return;
      let delay = pollInterval;
      if (outcome instanceof Error) {
        // A customer's token may still arrive. The model then checks again.
        if ([401, 403, 404, 410].includes(outcome.problem?.status!)) return this.#set(this.#id ? 'payment_unknown' : undefined);
        failures++;
        if (!this.#id && failures === maxBackgroundFailures) return;
        delay = Math.max(delay, withJitter(outcome.retryAfter ?? 0));
      } else if (!this.#id) {
        return this.#recall(outcome);
      } else if (!this.#show(outcome)) {
        return;
      }
      if (performance.now() + delay > deadline) return this.#set(this.step === 'payment_waiting' ? 'payment_unconfirmed' : this.step);
      await sleep(delay);
    }
  }

  /**
   * Looks again at a payment that is open or has failed, because the cart has lost units since. Another tab may have replaced the payment
   * with its own, and paid.
   * @param isEmpty is set if the cart has nothing left to pay for
   */
  async review(isEmpty: boolean): Promise<void> {
    if (this.step === 'payment_open') return this.check();
    const model = this.#model;
    const { problem } = model;
    if (!problem?.resultOf) return;
    const checkout = await model.client!.readCheckout(problem.resultOf).catch(() => undefined);
    const wasSold = checkout && sold(checkout);
    if (model.problem !== problem || !(wasSold || isEmpty)) return;

    model.problem = undefined;
    // The cart may already show the other tab's order.
    if (wasSold && !this.#id) {
      this.#switchTo(checkout.id);
      void this.check();
    }
    model.notify();
  }

  /** Returns the checkout of the payment that this browser has started, if the shopper could see its result now. */
  async #startedId(): Promise<string | undefined> {
    return this.#model.payingView && !document.hidden ? this.#model.startedPayment!.read() : undefined;
  }

  /** Shows the result of the payment that this browser has started, once, if it is paid or processing. */
  async #recall(result: PayResult): Promise<void> {
    const { status, checkout } = result;
    // An attempt that this page is just starting counts as processing too.
    const undecided = this.#model.paying ? status !== 'completed' : status === 'action-required';
    if (undecided || document.hidden) return;
    const removed = await this.#model.startedPayment!.remove(checkout.id);
    if (!removed || this.#id || problemOf(result)) return;
    this.#switchTo(checkout.id);
    if (this.#show(result)) void this.check();
  }

  /** Shows a result, and reports whether the payment is still processing. */
  #show(result: PayResult): boolean {
    const { status, checkout } = result;
    const problem = problemOf(result);
    this.result = result;
    if (status !== 'action-required') void this.#model.startedPayment!.remove(checkout.id);
    if (problem) {
      this.#model.problem = problem;
      this.#follow();
      this.needsAttention = true;
    } else if (status === 'completed') {
      this.#set('thanks');
      if (this.#reported === checkout.id) return false;
      this.#reported = checkout.id;
      this.#model.choices!.clear();
      this.needsAttention = true; // The shopper may have closed the drawer while waiting.
      this.#model.payingView?.dispatchEvent(new CustomEvent('cartd-order', { bubbles: true, composed: true, detail: { checkout } }));
    } else {
      this.#set(status === 'action-required' ? 'payment_open' : 'payment_waiting');
    }
    return this.step === 'payment_waiting';
  }

  /** Switches to a checkout, or to none, and keeps it in the page's URL for a reload. */
  #follow(id?: string): void {
    const url = new URL(location.href);
    if (url.searchParams.get(parameter) !== (id ?? null)) {
      if (id) url.searchParams.set(parameter, id);
      else url.searchParams.delete(parameter);
      // A frame without a URL of its own cannot change it.
      if (isWebURL(url.href)) history.replaceState(history.state, '', url);
    }
    // The shopper sees the result here, so no other page must show it.
    if (id) void this.#model.opened.then(() => this.#model.startedPayment!.remove(id));
    this.#switchTo(id);
  }

  #switchTo(id?: string): void {
    this.#href = location.href;
    this.#id = id;
    this.#run++;
    this.needsAttention = !!id;
    this.#set(id ? 'payment_waiting' : undefined);
  }

  #set(step?: Step): void {
    this.step = step;
    this.#model.notify();
  }
}
