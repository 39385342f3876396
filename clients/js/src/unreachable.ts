// Decides how long a guest waits for a cart that the nodes cannot find, although the browser has a context for it.
//
// Such a cart is either in a region that is cut off, or was lost, as in a restore. The responses are the same, so only time
// can distinguish the two. The start of the wait is stored, so that all tabs and visits share one deadline.
import type { State } from './queue.js';

/** How long a guest waits before continuing with a new cart, in ms. */
const maxWait = 5 * 60_000;

/**
 * The age in ms at which a cart is assumed to have reached every region. It is below the 30 days of a reminder's token,
 * because an expired token gets the same responses as an unreachable cart.
 */
const replicatedAge = 7 * 24 * 3600_000;

/**
 * Reports whether the client should wait if the nodes cannot find its cart. A customer cart can be found again without its
 * key, and may be missing because another customer has logged in, who must not see it.
 */
export function isWorthWaiting({ cart }: State): boolean {
  if (cart.customer_id || !cart.created_at) return false;
  return Date.now() - Date.parse(cart.created_at) < replicatedAge;
}

export const startWait = ({ context }: State): Partial<State> => ({ unreachable: { context, since: Date.now() } });

/** Returns the end of the wait in Unix ms, or undefined if the client is not waiting. */
export function waitDeadline({ unreachable, context }: State): number | undefined {
  // An older release keeps the record when it finds or leaves the cart.
  if (!unreachable || unreachable.context !== context) return undefined;
  return unreachable.since + maxWait;
}

/** Reports whether the client has waited long enough. */
export function isWaitOver(state: State): boolean {
  const deadline = waitDeadline(state);
  if (deadline === undefined) return false;
  const remaining = deadline - Date.now();
  const clockWasSetBack = remaining > 2 * maxWait;
  return remaining <= 0 || clockWasSetBack;
}
