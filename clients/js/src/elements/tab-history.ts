// A browser fills in a page's controls from its history after Back, Forward or a reload. That history outlasts a logout.

/** The shopper that a tab has shown last. */
export interface Shopper {
  /** The cart's id. */
  id: string;
  isGuest: boolean;
  handledSales: number;
}

interface Turns {
  last?: Shopper;
  /** How often the tab's shopper or order has changed. */
  turn?: number;
}

/** Reports whether input from the time of `before` must go. A guest who logs in keeps it. */
export function hasLeft(before?: Shopper, now?: Shopper): boolean {
  const loggedIn = before?.isGuest && now && !now.isGuest;
  return !!before && !loggedIn && (before.id !== now?.id || before.handledSales !== now.handledSales);
}

/** Records the tab's present shopper, and returns the number of the turn. That is NaN if the browser blocks site data. */
export function recordShopper(name: string, shopper?: Shopper): number {
  try {
    const { last, turn = 0 }: Turns = JSON.parse(sessionStorage.getItem(`${name} history`)!) ?? {};
    const next = hasLeft(last, shopper) ? turn + 1 : turn;
    sessionStorage.setItem(`${name} history`, JSON.stringify({ last: shopper, turn: next } satisfies Turns));
    return next;
  } catch {
    return NaN;
  }
}

const turnOfEntry = (): unknown => history.state?.cartdTurn ?? 0;

/** Reports whether the browser may fill in the page's controls with the input of another turn. */
export function mayRestoreOthers(turn: number): boolean {
  const [entry] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  const isRevisit = entry && entry.type !== 'navigate';
  return isRevisit && turnOfEntry() !== turn;
}

/** Notes in the history's entry that its controls have only this turn's input. If a router drops the note, that input is lost. */
export function markEntry(turn: number): void {
  const { state } = history;
  const canHoldNote = state === null || state.constructor === Object;
  if (turn && turnOfEntry() !== turn && canHoldNote) history.replaceState({ ...state, cartdTurn: turn }, '');
}

/** Resolves once the browser has filled in the controls, which Chromium does only after the page has loaded. */
export async function controlsRestored(): Promise<void> {
  if (document.readyState !== 'complete') await new Promise((resolve) => addEventListener('pageshow', resolve, { once: true }));
  await new Promise((resolve) => setTimeout(resolve));
}
