// A payment provider in memory.

/** @typedef {{ checkoutId: string, attempt: number, reference: string, amount: number, status: string, refunded?: boolean }} StoredPayment */
/** @typedef {{ to?: string, fails?: boolean }} Effect Replaces a method. An empty one accepts the call and does nothing. */

export const verifyURL = 'https://bank.example/verify';
export const declineMessage = 'Insufficient funds.';

/** Its payments take money at most once. As at a real provider, a declined payment stays payable until it is canceled. */
export class Bank {
  /** Payments by idempotency key, which is also their reference. @type {Map<string, StoredPayment>} */
  #payments = new Map();

  /** The payments, oldest first. */
  get payments() {
    return [...this.#payments.values()];
  }

  /** The amounts that were taken and not refunded. */
  get kept() {
    return this.payments.filter(({ status, refunded }) => status === 'paid' && !refunded).map(({ amount }) => amount);
  }

  /** The status of each payment, or 'refunded'. */
  get statuses() {
    return this.payments.map(({ status, refunded }) => (refunded ? 'refunded' : status));
  }

  /**
   * Returns a provider.
   * @param {string} [outcome] the status of a payment after its confirmation
   * @param {Record<string, Effect>} [effects] replacements for methods
   */
  card(outcome, effects = {}) {
    const retrieve = async ({ reference }) => {
      const { status } = this.#payments.get(reference);
      return { status, ...(status === 'declined' && { message: declineMessage }), ...(status === 'action-required' && { url: verifyURL }) };
    };
    const move = (from, status) => async (payment) => {
      const stored = this.#payments.get(payment.reference);
      if (!from.includes(stored.status)) throw new Error(`the payment is ${stored.status}`);
      stored.status = status;
      return retrieve(payment);
    };
    const provider = {
      create: async ({ checkoutId, attempt, total, idempotencyKey: reference }) => {
        if (!this.#payments.has(reference)) this.#payments.set(reference, { checkoutId, attempt, reference, amount: total.amount, status: 'unpaid' });
        return reference;
      },
      confirm: move(['unpaid', 'declined'], outcome),
      retrieve,
      cancel: move(['unpaid', 'declined', 'action-required', 'authorized'], 'canceled'),
      refund: async ({ reference }) => (this.#payments.get(reference).refunded = true),
      capture: move(['authorized'], 'paid'),
    };
    for (const [method, { to, fails }] of Object.entries(effects)) {
      provider[method] = async ({ reference }) => {
        if (to) this.#payments.get(reference).status = to;
        if (fails) throw new Error('no response');
      };
    }
    return provider;
  }
}
