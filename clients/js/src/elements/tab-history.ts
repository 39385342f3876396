// A browser fills in a page's controls from its history after Back, Forward or a reload. That history outlasts a logout.

/** The shopper that a tab has shown last. */
export interface Shopper {
  /** The cart's id. */
  id: string;
  isGuest: boolean;
  handledSales: number;
}

interface History {
  last?: Shopper;
  /** Whether an earlier page may have the input of another shopper, or for another order. */
  mixed?: boolean;
}

/** Reports whether input from the time of `before` must go. A guest who logs in keeps it. */
export function hasLeft(before?: Shopper, now?: Shopper): boolean {
  const loggedIn = before?.isGuest && now && !now.isGuest;
  return !!before && !loggedIn && (before.id !== now?.id || before.handledSales !== now.handledSales);
}

/** Records the tab's present shopper, and reports whether its history may have another's input. */
export function recordShopper(name: string, shopper?: Shopper): boolean {
  try {
    const { last, mixed }: History = JSON.parse(sessionStorage.getItem(`${name} history`)!) ?? {};
    const history: History = { last: shopper, mixed: mixed || hasLeft(last, shopper) };
    sessionStorage.setItem(`${name} history`, JSON.stringify(history));
    return !!history.mixed;
  } catch {
    return true; // The browser blocks site data.
  }
}

export function mayRestoreControls(): boolean {
  const [entry] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return entry?.type !== 'navigate';
}

/** Resolves once the browser has filled in the controls, which Chromium does only after the page has loaded. */
export async function controlsRestored(): Promise<void> {
  if (document.readyState !== 'complete') await new Promise((resolve) => addEventListener('pageshow', resolve, { once: true }));
  await new Promise((resolve) => setTimeout(resolve));
}
