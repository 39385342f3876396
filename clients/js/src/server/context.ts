// The context and idempotency key of a shopper's request. Both may come from a form, which may be out of date.
import { CartdError, cartdError } from './error.js';
import type { Session } from './session.js';

export interface CommandOptions {
  /**
   * The context of the cart that the shopper saw, from a hidden form field. A command then leaves alone any units that
   * were added since. The default is the cart as it is now.
   */
  context?: string;
  /** Makes a command count once even if the shopper submits it twice. By default, each call has a new key. */
  idempotencyKey?: string;
}

/** Returns the headers of a request for the shopper's cart. The options may come from a form, so they are checked. */
export function headersOf(session: Session, latest: string, { context, idempotencyKey }: CommandOptions = {}) {
  if (!/^[!-~]*$/.test(`${context ?? ''}${idempotencyKey ?? ''}`)) throw cartdError(400, '/problems/malformed-request', 'The context or idempotency key is malformed.');
  return { ...session.credentials, 'Cart-Context': context || latest, 'Idempotency-Key': idempotencyKey };
}

/** Reports whether cartd could not use a context, as with one from before a login, a logout or a purchase. */
export const isForeignContext = (error: unknown): boolean =>
  error instanceof CartdError && error.problem.status === 400 && error.problem.detail.startsWith('Cart-Context');

/** Reports whether an idempotency key was used before with another body. */
export const isKeyReused = (error: unknown): boolean => error instanceof CartdError && error.problem.type === '/problems/idempotency-key-reused';
