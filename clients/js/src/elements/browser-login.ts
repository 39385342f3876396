// Gives all tabs of a browser one identity, as a cookie would. They share a queue, so they must agree on whose it is.
//
// A page sets the identity when it loads, when its own JWT names another shopper, and with `announce`. A renewed token
// sets nothing, so it cannot undo a logout. Other tabs follow the identity and ignore their own JWT.
//
// Only the customer's id is stored. Tokens pass between open tabs in memory, so a tab can miss one. That tab is
// outdated: it gets no credentials, and therefore sends nothing.
import { loggedOut } from '../identity.js';
import { belongsToAnother, claimsOf } from '../login.js';
import { leaveCart, nextRound, type State } from '../queue.js';
import { errorOf } from '../request.js';
import { defaultName, load, openChannel, serialized, transact, type Store } from '../store.js';
import type { Problem } from '../types.js';

export interface BrowserLoginOptions {
  /** The base URL of cartd, without `/v1`. */
  url: string;
  currency: string;
  /** Returns the customer's JWT, or nothing for a guest. It is called before each request. */
  jwt?: () => string | null | undefined | Promise<string | null | undefined>;
}

export const loginChanged: Problem = { type: '/problems/login-changed' as Problem['type'], detail: 'Another tab has logged in.' };

const bearer = (token?: string) => (token ? { Authorization: `Bearer ${token}` } : undefined);

/** Returns the identity that a token stands for, which is '' for a guest. All tokens without `sub` count as one customer's. */
const identityOf = (token?: string | null) => token && `customer ${claimsOf(bearer(token)!).sub}`;

/** Reports whether the Back button took this page from the cache. Its JWT may then be from before a login or logout. */
function isFromHistory(): boolean {
  const [entry] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return entry?.type === 'back_forward' && !entry.transferSize;
}

/** Why the page's token is read. */
type Cause = 'request' | 'check' | 'announce';

export class BrowserLogin {
  /** Set while the page's new token takes effect. A command must wait, or it could join the previous customer's queue. */
  switching?: Promise<void>;
  readonly #options: BrowserLoginOptions;
  readonly #store?: Store;
  readonly #onChange: () => void;
  readonly #onLogout?: () => unknown;
  readonly #name: string;
  readonly #tabs?: BroadcastChannel;
  /** The latest token of each identity. */
  readonly #tokens = new Map<unknown, string>([['', '']]);
  /** The page's own token at the last check. */
  #own?: string;
  /** The token at the last `onChange`. It is '' for a guest, undefined in an outdated tab, and null before the first check. */
  #current?: string | null = null;

  /**
   * @param onChange called when this tab gets another identity or loses it, and when a tab's `check` finds a new token
   * @param onLogout awaited before this tab replaces the browser's customer
   */
  constructor(options: BrowserLoginOptions, store: Store | undefined, onChange: () => void, onLogout?: () => unknown) {
    this.#options = options;
    this.#store = store;
    this.#onChange = onChange;
    this.#onLogout = onLogout;
    this.#name = `cartd ${options.url} login`;
    this.#tabs = openChannel(this.#name);
    this.#tabs?.addEventListener('message', ({ data: [token, cause] }) => {
      this.#tokens.set(identityOf(token), token);
      // Asking the page for its token could yield a new one, and so another message.
      serialized(async () => this.#own !== undefined && this.#follow(cause)).catch(() => {});
    });
  }

  get outdated(): boolean {
    return this.#current === undefined;
  }

  /** Whether the browser's shopper is the one for whom this page was rendered. A tab follows logins in other tabs. */
  get matchesPage(): boolean {
    return identityOf(this.#own) === identityOf(this.#current);
  }

  /** Looks for a login or logout. If that fails, the next request tries again. */
  check = (): void => void this.jwt('check').catch(() => {});

  /** Makes the page's identity the browser's, even if the page had it before. */
  announce = () => this.jwt('announce').catch(() => {});

  credentials = async () => bearer(await this.jwt());

  /** Returns the JWT of the browser's customer, or '' for a guest. It rejects in an outdated tab. */
  async jwt(cause: Cause = 'request'): Promise<string> {
    const own = (await this.#options.jwt?.()) ?? '';
    const token = serialized(async () => {
      await this.#share(own, cause);
      return this.#follow(cause);
    });
    if (this.#setsIdentity(own, cause)) {
      const switching = token.catch(() => {}).then(() => {
        if (this.switching === switching) this.switching = undefined;
      });
      this.switching = switching;
    }
    return token;
  }

  #setsIdentity(own: string, cause: Cause): boolean {
    return cause === 'announce' || identityOf(own) !== identityOf(this.#own);
  }

  /** Switches to the browser's identity, and returns its token. */
  async #follow(cause: Cause): Promise<string> {
    // The cart is read first, so that it cannot be from a later login than the identity.
    const cartName = defaultName(this.#options.url, undefined, this.#options.currency);
    const state = await load(this.#store, cartName);
    const token = this.#tokens.get((await load<string>(this.#store, this.#name)) ?? identityOf(this.#own));
    const mustLeave = token !== undefined && state && belongsToAnother(state, bearer(token));
    if (mustLeave) await this.#leave(cartName, state);
    // `onChange` sends a request, and a page may have a new token for each.
    const changed = cause === 'request' ? identityOf(token) !== identityOf(this.#current) : token !== this.#current;
    if (changed) {
      this.#current = token;
      this.#onChange();
    }
    if (token === undefined) throw errorOf(loginChanged);
    return token;
  }

  /** Passes the page's token to the other tabs if it is new, and stores its identity after a login or logout. */
  async #share(token: string, cause: Cause): Promise<void> {
    const setsIdentity = this.#setsIdentity(token, cause);
    if (!setsIdentity && token === this.#own) return;
    const identity = identityOf(token);
    const mayBeOld = this.#own === undefined && isFromHistory();
    this.#tokens.set(identity, token);
    if (!mayBeOld) {
      // The first message delivers the token before any tab needs it. The second makes the tabs read the new identity.
      this.#tabs?.postMessage([token, cause]);
      const stored = (await load<string>(this.#store, this.#name)) ?? '';
      if (setsIdentity && stored !== identity) {
        if (stored) await this.#onLogout?.();
        await transact(this.#store, this.#name, () => identity);
      }
      this.#tabs?.postMessage([token, cause]);
    }
    this.#own = token;
  }

  /** Forgets the previous customer's cart at once. The sender would first wait for its lock and its request. */
  async #leave(cartName: string, seen: State): Promise<void> {
    const leave = nextRound((state) => (state.key?.id === seen.key?.id ? leaveCart(loggedOut)(state) : undefined));
    await transact(this.#store, cartName, (state = seen) => ({ ...state, ...leave(state) }));
    const clients = openChannel(cartName);
    clients?.postMessage(0);
    clients?.close();
  }
}
