// Access to the cookies of one request, in any framework.
import { parseCookie, stringifySetCookie } from 'cookie';

export interface CookieAttributes {
  path: string;
  domain?: string;
  maxAge: number;
  httpOnly: boolean;
  secure: boolean;
  sameSite: 'lax' | 'strict' | 'none';
}

/** The cookies of one request. Next.js's `cookies()` and SvelteKit's `event.cookies` fit. `set` may throw. */
export interface CookieJar {
  get(name: string): string | { value: string } | undefined;
  set(name: string, value: string, attributes: CookieAttributes): unknown;
  /** Returns an array of `{ name }` in the request's order. Without it, a visitor's concurrent first commands can be lost. */
  getAll?(): unknown;
}

/** Returns a jar that reads the cookies of `request` and appends changes to `responseHeaders`, or is read-only. */
export function jarOf(request: Request, responseHeaders?: Headers): CookieJar {
  const values = parseCookie(request.headers.get('Cookie') ?? '');
  return {
    get: (name) => values[name],
    getAll: () => Object.keys(values).map((name) => ({ name })),
    set(name, value, attributes) {
      if (!responseHeaders) throw new TypeError('no response headers were passed to carts.for');
      // The library's default leaves characters such as `+` and `=` unescaped, which other readers of the cookie may misread.
      const header = stringifySetCookie({ ...attributes, name, value }, { encode: encodeURIComponent });
      replaceCookie(responseHeaders, name, header);
      values[name] = value;
    },
  };
}

/** Returns an empty jar that belongs to no request. */
export function memoryJar(): CookieJar {
  const values = new Map<string, string>();
  return {
    get: (name) => values.get(name),
    getAll: () => [...values.keys()].map((name) => ({ name })),
    set: (name, value, { maxAge }) => (maxAge ? values.set(name, value) : values.delete(name)),
  };
}

/** Sets a cookie in place of an earlier value in `headers`, so that the response does not grow with each command. */
function replaceCookie(headers: Headers, name: string, header: string): void {
  const others = headers.getSetCookie().filter((other) => !other.startsWith(`${name}=`));
  headers.delete('Set-Cookie');
  for (const cookie of [...others, header]) headers.append('Set-Cookie', cookie);
}

/** Makes a change that a later request can repeat, unless cookies are read-only, as they are while a page renders. */
export function ifWritable(change: () => void) {
  try {
    change();
  } catch {}
}
