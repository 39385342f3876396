import { isOverload, sleep, withJitter, type Failure } from '../request.js';

/** How often a shopper's action is tried before the cart says that it is unavailable. That takes 10 s if `Retry-After` is 1. */
const maxAttempts = 8;

/** Runs an action, and repeats it after `Retry-After` while an overloaded node refuses it. */
export async function despiteOverload<T>(action: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await action();
    } catch (error) {
      const { problem, retryAfter } = error as Failure;
      if (!isOverload(problem) || attempt === maxAttempts) throw error;
      await sleep(withJitter(retryAfter || 1000));
    }
  }
}
