// The cookies that connect a browser to its cart.
//
// They are not signed, because cartd checks every token. The context has a cookie of its own because each write changes
// it: if it shared the cart's cookie, a slow response could bring back a cart that the browser has since left.
//
// Handlers for several currencies may have the same cookie name. The first to use that name keeps it, and the others
// append their currency.
import { environment } from './environment.js';
import { ifWritable, memoryJar, type CookieAttributes, type CookieJar } from './jar.js';

export interface CookieOptions extends Partial<Pick<CookieAttributes, 'path' | 'domain' | 'secure' | 'sameSite'>> {
  name?: string;
}

export interface GuestKey {
  id: string;
  token: string;
}

export interface Guest extends GuestKey {
  /** The ids of the latest checkouts that leave no lines out. */
  checkouts?: string[];
  /** The ids of the latest checkouts that may have a sale which the handler has not noticed. */
  undecided?: string[];
  /** Marks a cart that has opened a reminder link. It stays in use after a purchase, or the link would work again. */
  linked?: true;
}

export interface CreatedCart extends GuestKey {
  /** Identifies the command that created the cart. It is the same for commands with the same idempotency key. */
  origin: string;
  /** The number of commands that succeeded in the request that created the cart. */
  progress: number;
  /** Marks the browser's first cart if a more complete cart with the same origin replaces it. */
  displaced?: boolean;
}

/** The contents of the cart's cookie. */
export interface Saved {
  /** The currency of the carts. Older releases did not record it. */
  currency?: string;
  guest?: Guest;
  /** The previous guest cart, which was bought. It gives access only to checkouts. */
  bought?: GuestKey;
  /** The last login merge. */
  merged?: { id: string; into: string };
  /** The last checkout that the server opened, with a digest of the form that confirmed it. */
  confirmed?: { form: string; checkout: string };
}

/** The contents of the cookies that a login merge needs, for one currency. */
export interface UnmergedCart {
  currency: string;
  guest: Guest;
  /** The guest cart and the carts that were created concurrently, or nothing if there are none of the latter. */
  created: CreatedCart[];
  /** The context of the guest's last write, or ''. */
  context: string;
  /** When the cookies were read, in ms since the epoch. */
  at: number;
}

/** The longest lifetime that browsers allow, in seconds. cartd decides when the cart expires. */
const cartLifetime = 400 * 86_400;

/** The lifetime of a context, in seconds. It only has to outlast replication. */
const contextLifetime = 600;

/** Browsers drop cookies over 4 KiB. */
const maxContext = 3000;

/** The longest value of the cookie with the sealed carts, after URL encoding. */
const maxSealed = 3500;

/** The longest context in a sealed cart. A longer one would leave too little space for the tokens. */
const maxSealedContext = 1000;

/** How many of a guest's checkouts are remembered. Any of them may be the one that completes. */
export const maxCheckouts = 4;

const isWord = (value: unknown) => typeof value === 'string' && /^[\w-]{1,512}$/.test(value);

export const isGuestKey = (key?: Partial<GuestKey>): key is GuestKey => isWord(key?.id) && isWord(key?.token);

export const asGuest = ({ token }: GuestKey): Record<string, string> => ({ 'Cart-Token': token });

export const hasCheckouts = ({ checkouts, undecided }: Guest): boolean => !!(checkouts?.length || undecided?.length);

/**
 * Orders the carts of a form that was submitted twice by their progress, because only the first is kept. Copying the
 * missing lines instead would count them twice if the shopper submits that form again.
 */
function preferComplete(carts: CreatedCart[]): CreatedCart[] {
  const firstIndex = ({ origin }: CreatedCart) => carts.findIndex((cart) => cart.origin === origin);
  const sorted = [...carts].sort((a, b) => firstIndex(a) - firstIndex(b) || b.progress - a.progress);
  return sorted.map((cart, index) => ({ ...cart, displaced: index > 0 && cart === carts[0] }));
}

/** Returns the valid parts of a cart's cookie. */
function parseSaved(value: string): Saved {
  try {
    const { currency, guest, bought, merged, confirmed } = JSON.parse(value);
    // Older releases recorded only `checkouts`.
    const { checkouts, undecided = checkouts, linked } = guest ?? {};
    const idsIn = (list?: string[]) => [list ?? []].flat().filter(isWord).slice(-maxCheckouts);
    return {
      currency: isWord(currency) ? currency : undefined,
      guest: isGuestKey(guest)
        ? { id: guest.id, token: guest.token, checkouts: idsIn(checkouts), undecided: idsIn(undecided), linked: linked ? true : undefined }
        : undefined,
      bought: isGuestKey(bought) ? bought : undefined,
      merged: isWord(merged?.id) && isWord(merged?.into) ? merged : undefined,
      confirmed: isWord(confirmed?.form) && isWord(confirmed?.checkout) ? confirmed : undefined,
    };
  } catch {
    return {};
  }
}

export class CartCookies {
  readonly jar: CookieJar;
  readonly #currency: string;
  readonly #baseName: string;
  /** The currency of the cookie named `#baseName`, if it had to be looked up. */
  #baseCurrency?: string;
  readonly #attributes: Omit<CookieAttributes, 'maxAge'>;

  constructor(jar: CookieJar, currency: string, { name = `cartd_${currency}`, ...attributes }: CookieOptions = {}) {
    this.jar = jar;
    this.#currency = currency;
    this.#baseName = name;
    // Safari rejects secure cookies from http://localhost.
    this.#attributes = { path: '/', sameSite: 'lax', secure: environment('NODE_ENV') !== 'development', ...attributes, httpOnly: true };
  }

  /** Returns cookies that exist only in memory, and that have the contents of `cart`. */
  static of({ currency, guest, created, context, at }: UnmergedCart): CartCookies {
    const cookies = new CartCookies(memoryJar(), currency);
    cookies.update({ guest });
    // `created` derives the displaced cart from the browser's order, in which that cart is the first.
    for (const cart of [...created.filter(({ displaced }) => displaced), ...created]) cookies.recordCreation(cart);
    if (Date.now() - at < contextLifetime * 1000) cookies.saveContext(guest.id, context);
    return cookies;
  }

  /** The name of the cart's cookie. */
  get #name() {
    const ownName = `${this.#baseName}_${this.#currency}`;
    const owner = this.#baseCurrency ?? parseSaved(this.#get(this.#baseName)).currency ?? this.#currency;
    return owner === this.#currency && !this.#get(ownName) ? this.#baseName : ownName;
  }

  /** The start of the name of each cookie that records a created cart. The cart's id follows. */
  get #createdPrefix() {
    return `${this.#baseName}_new_${this.#currency}_`;
  }

  read(): Saved {
    const saved = parseSaved(this.#get(this.#name));
    const [first] = this.created();
    const overwritten = first && first.id !== saved.guest?.id;
    return overwritten ? { ...saved, guest: { id: first.id, token: first.token } } : saved;
  }

  /** Returns the keys of all present and bought guest carts under this cookie name, beginning with this currency's. */
  guestKeys(): GuestKey[] {
    const others = this.#cartNames().filter((name) => name !== this.#name).map((name) => parseSaved(this.#get(name)));
    return [this.read(), ...others].flatMap(({ guest, bought }) => [guest, bought]).filter(isGuestKey);
  }

  /** Returns the guest cart if neither the cookie's name nor its value tells the currency. */
  guestOfUnknownCurrency(): GuestKey | undefined {
    const { currency, guest } = this.read();
    const hasDefaultName = this.#name === `cartd_${this.#currency}`;
    return currency || hasDefaultName ? undefined : guest;
  }

  /** Records the currency of the cart that `guestOfUnknownCurrency` returned. */
  recordCurrency(currency: string) {
    const name = this.#name;
    ifWritable(() => this.#set(name, JSON.stringify({ ...this.read(), currency }), cartLifetime));
    if (name === this.#baseName) this.#baseCurrency = currency;
  }

  /**
   * Returns the guest cart, followed by the carts that were created concurrently. Browsers send older cookies first, so
   * all requests agree on the guest cart, whichever response has set the cart's cookie last.
   */
  created(): CreatedCart[] {
    const recorded = this.#namesFrom(this.#createdPrefix).map((name) => {
      const [token, origin, progress] = this.#get(name).split('.');
      return { id: name.slice(this.#createdPrefix.length), token, origin, progress: Number(progress) || 0 };
    });
    const carts = recorded.filter((cart) => isWord(cart.origin) && isGuestKey(cart));
    const { guest } = parseSaved(this.#get(this.#name));
    if (!guest || !carts.some(({ id }) => id === guest.id)) return [];
    const firstMayBePaid = guest.id === carts[0].id && hasCheckouts(guest);
    return firstMayBePaid ? carts : preferComplete(carts);
  }

  recordCreation({ id, token, origin, progress }: CreatedCart) {
    // A cookie that cannot be listed could never be read or deleted.
    if (Array.isArray(this.jar.getAll?.())) this.#set(this.#createdPrefix + id, `${token}.${origin}.${progress}`, cartLifetime);
  }

  /** Counts a successful command of the request that created cart `id`. */
  recordProgress(id: string): void {
    const cart = this.created().find((created) => created.id === id);
    if (cart) this.recordCreation({ ...cart, progress: cart.progress + 1 });
  }

  forgetDuplicate(id: string) {
    ifWritable(() => {
      this.update({}); // The cart's cookie may still name the duplicate.
      this.#delete([this.#createdPrefix + id]);
    });
  }

  /** Changes the cart's cookie. It throws if cookies are read-only, as they are while a page renders. */
  update(change: Saved) {
    const before = this.read();
    const after = { ...before, ...change, currency: this.#currency };
    try {
      this.#set(this.#name, JSON.stringify(after), cartLifetime);
      if (after.guest?.id !== before.guest?.id) this.#delete(this.#namesFrom(this.#createdPrefix));
    } catch (cause) {
      throw new TypeError('cannot set the cart cookie; change the cart in an action or route handler, not while rendering', { cause });
    }
  }

  /** Is like `update`, for a change that a later request can repeat. */
  updateIfWritable(change: Saved) {
    ifWritable(() => this.update(change));
  }

  /** Returns the context of this browser's last write, if that write was to the guest cart `id` or to a customer cart. */
  context(id = 'customer') {
    const value = this.#get(`${this.#name}_context`);
    return value.startsWith(`${id}.`) && /^[!-~]+$/.test(value) ? value.slice(id.length + 1) : '';
  }

  saveContext(id = 'customer', context: string | null) {
    if (!context || context.length > maxContext) return;
    try {
      this.#set(`${this.#name}_context`, `${id}.${context}`, contextLifetime);
    } catch {} // Without it, the next read may come from a node that has not seen the write yet.
  }

  /** Returns the guest carts of all currencies that share this cookie name. */
  unmerged(): UnmergedCart[] {
    const currencies = new Set(this.#cartNames().map((name) => parseSaved(this.#get(name)).currency ?? this.#currency));
    return [...currencies].flatMap((currency) => {
      const cookies = new CartCookies(this.jar, currency, { name: this.#baseName });
      const { guest } = cookies.read();
      if (!guest) return [];
      const created = cookies.created();
      const context = cookies.context(guest.id);
      return { currency, guest, created: created.length > 1 ? created : [], context: context.length > maxSealedContext ? '' : context, at: Date.now() };
    });
  }

  /** Returns the sealed carts of all customers and currencies, oldest first. */
  sealed(): string[] {
    return this.#get(`${this.#baseName}_sealed`).split('.').filter(Boolean);
  }

  /** Replaces the sealed carts. It drops the oldest if they do not fit in one cookie. */
  saveSealed(carts: string[]): void {
    const value = carts.join('.');
    if (encodeURIComponent(value).length > maxSealed) return this.saveSealed(carts.slice(1));
    this.#set(`${this.#baseName}_sealed`, value, value ? cartLifetime : 0);
  }

  /** Deletes the cookies of all currencies that share this cookie name, except for the sealed carts. */
  clear() {
    this.#delete(this.#cartNames().flatMap((name) => [name, `${name}_context`]));
    this.#delete(this.#namesFrom(`${this.#baseName}_new_`).filter((name) => /_new_[A-Z]{3}_[\w-]{22}$/.test(name)));
  }

  /** Returns the names of the carts' cookies of all currencies that share this cookie name. */
  #cartNames(): string[] {
    const isCartCookie = (name: string) => name === `${this.#baseName}_${parseSaved(this.#get(name)).currency}`;
    return [...new Set([this.#name, this.#baseName, ...this.#namesFrom(this.#baseName).filter(isCartCookie)])];
  }

  /** Returns the names that consist of `prefix` and a word. Other names may be invalid in a response. */
  #namesFrom(prefix: string): string[] {
    const all = this.jar.getAll?.();
    const names = Array.isArray(all) ? all.map(({ name }) => `${name}`) : [];
    return names.filter((name) => name.startsWith(prefix) && isWord(name.slice(prefix.length)));
  }

  #delete(names: string[]) {
    for (const name of names) this.#set(name, '', 0);
  }

  #get(name: string) {
    const cookie = this.jar.get(name);
    return (typeof cookie === 'object' ? cookie?.value : cookie) ?? '';
  }

  #set(name: string, value: string, maxAge: number) {
    this.jar.set(name, value, { ...this.#attributes, maxAge });
  }
}
