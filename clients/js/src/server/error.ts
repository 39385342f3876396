import type { Problem } from '../types.js';

/** A request that cartd rejected or did not respond to. */
export class CartdError extends Error {
  override name = 'CartdError';
  /** The problem details. `type` identifies the error, and `detail` describes it. */
  readonly problem: Problem & { status: number };
  /** The response's `Retry-After` in ms, or 0 if it had none. */
  readonly retryAfter: number;

  constructor(problem: Problem & { status: number }, options?: ErrorOptions & { retryAfter?: number }) {
    super(problem.detail, options);
    this.problem = problem;
    this.retryAfter = options?.retryAfter ?? 0;
  }

  /** Whether the request may succeed later. If it was a write, it may also have taken effect. */
  get unavailable() {
    return this.problem.status >= 500 || this.problem.status === 429;
  }
}

export const cartdError = (status: number, type: Problem['type'], detail: string, more?: Partial<Problem>) =>
  new CartdError({ ...more, type, status, detail });

export const cartUnavailable = { type: '/problems/cart-unavailable', status: 503, detail: 'The cart is unavailable. Try again in a moment.' } satisfies Problem;

/** Returns the problem for a browser. A rejected API key is the shop's fault, so the browser must keep its commands. */
export const shopperProblem = ({ problem }: CartdError): CartdError['problem'] => (problem.status === 401 ? cartUnavailable : problem);

/** Reports whether `error` is a response from cartd that a retry would not change. */
export const isRejection = (error: unknown): error is CartdError => error instanceof CartdError && !error.unavailable;

/** Reports whether `error` means that the cart or checkout does not exist for this shopper. */
export const isGone = (error: unknown) => error instanceof CartdError && [404, 410].includes(error.problem.status);

/** Resolves with undefined if `promise` fails because its cart or checkout is gone. */
export const unlessGone = <T>(promise: Promise<T>) =>
  promise.catch((error) => {
    if (isGone(error)) return undefined;
    throw error;
  });
