// Keeps IndexedDB usable across navigations, and reports when it stalls.
//
// WebKit freezes a page in its back/forward cache together with its open transactions, and every later page waits for
// those. A page therefore aborts its transactions when it enters the cache, and repeats them when it is shown again.
import type { UseStore } from 'idb-keyval';

/** How long a transaction may take before it counts as stalled, in ms. */
const stallTime = 3000;

/** Aborts when the page enters the cache, and is replaced when the page is shown again. */
let visit: AbortController | undefined;
const waitingForResume: (() => void)[] = [];

const stalled = new Set<unknown>();
let onStallChange: (() => void) | undefined;

/** Reports whether a transaction is overdue, as when a suspended tab blocks the database. */
export const isStalled = (): boolean => stalled.size > 0;

/** Sets the function to call when `isStalled` may have changed. */
export function watchStalls(listener: () => void): void {
  onStallChange = listener;
}

function suspend({ persisted }: PageTransitionEvent): void {
  // Other engines need no abort, and may still finish the write. On iOS, these browsers use WebKit and other names.
  const otherEngine = /(Chrome|Firefox)\//.test(navigator.userAgent);
  if (persisted && !otherEngine) visit?.abort();
}

function resume(): void {
  if (visit?.signal.aborted) visit = new AbortController();
  for (const resolve of waitingForResume.splice(0)) resolve();
}

/** Waits until the page is out of the cache, and returns a signal that aborts when it enters the cache again. */
async function whileShown(): Promise<AbortSignal> {
  if (!visit) {
    visit = new AbortController();
    globalThis.addEventListener?.('pagehide', suspend);
    globalThis.addEventListener?.('pageshow', resume);
  }
  while (visit.signal.aborted) await new Promise<void>((resolve) => waitingForResume.push(resolve));
  return visit.signal;
}

/** Returns a store whose transactions abort with `signal`. */
const abortable = (store: UseStore, signal: AbortSignal): UseStore => (mode, use) => store(mode, async (objects) => {
  const abort = () => {
    try {
      objects.transaction.abort();
    } catch {} // The transaction is already committing, which does not need the page.
  };
  // The page may have been left while the database was opening. `use` then throws.
  if (signal.aborted) abort();
  signal.addEventListener('abort', abort);
  try {
    return await use(objects);
  } finally {
    signal.removeEventListener('abort', abort);
  }
});

/** Returns a store that holds no transaction while WebKit caches the page. It may call a transaction's callback again. */
export const resumable = (store: UseStore): UseStore => async (mode, use) => {
  for (;;) {
    const signal = await whileShown();
    const timer = setTimeout(() => {
      stalled.add(timer);
      onStallChange?.();
    }, stallTime);
    try {
      return await abortable(store, signal)(mode, use);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
      if (stalled.delete(timer)) onStallChange?.();
    }
  }
};
