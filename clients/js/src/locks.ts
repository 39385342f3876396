// Web Locks between tabs. A suspended tab never releases its locks, so every wait is bounded. If Web Locks are
// unavailable, as over plain HTTP, tasks run without them.

/** The longest wait for a lock, in ms. */
const longWait = 10_000;

/** How long a visible tab waits for the sender's lock, in ms. */
const shortWait = 2000;

/** Resolves once `task` has ended, or the lock was denied or stolen. */
const request = (name: string, options: LockOptions, task: () => unknown) =>
  globalThis.navigator?.locks?.request(name, options, task).catch(() => {});

/** Runs a task under a lock, or without the lock if the wait times out. */
export async function withLock<T>(name: string, task: () => Promise<T>): Promise<T> {
  let result: Promise<T> | undefined;
  await request(name, { signal: AbortSignal.timeout(longWait) }, () => (result = task()));
  return result ?? task();
}

/**
 * Runs a task under a lock, and steals the lock if the wait times out, so that later tasks do not wait again. The previous
 * holder's task continues. Hidden tabs wait longer, so that they do not all repeat a request that is only slow.
 */
export async function withSenderLock<T>(name: string, task: () => Promise<T>): Promise<T> {
  let result: Promise<T> | undefined;
  const start = () => (result = task());
  for (let waited = 0; waited < longWait; waited += shortWait) {
    await request(name, { signal: AbortSignal.timeout(shortWait) }, start);
    if (result) return result;
    if (!globalThis.document?.hidden) break;
  }
  await request(name, { steal: true }, start);
  return result ?? task();
}
