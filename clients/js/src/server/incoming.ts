// Checks and reads the requests that browsers send to the shop.
import { readBody } from './body.js';
import { cartdError } from './error.js';

export type RouteHandler = (request: Request) => Promise<Response>;

/** cartd's limit for a request body, in bytes. */
const maxBody = 64 << 10;

/** Returns a request's body. It throws if the body is too large, or if the request is a write from another site. */
export async function readOwnRequest(request: Request) {
  if (request.method !== 'GET' && isCrossOrigin(request)) throw cartdError(403, '/problems/forbidden', 'The cart cannot be changed from another site.');
  const body = await readBody(request, maxBody).catch(() => {
    throw cartdError(400, '/problems/malformed-request', 'The body ended early.', { body_incomplete: true });
  });
  if (!body) throw cartdError(413, '/problems/body-too-large', `The body is larger than ${maxBody} bytes.`);
  return body;
}

export async function readForm(request: Request): Promise<FormData> {
  const body = await readOwnRequest(request);
  const headers = { 'Content-Type': request.headers.get('Content-Type') ?? '' };
  return new Response(body, { headers }).formData().catch(() => {
    throw cartdError(400, '/problems/malformed-request', 'The body is not a form.');
  });
}

/**
 * Reports whether a browser sent the request for a page of another origin. Browsers send `Sec-Fetch-Site` only over
 * HTTPS and to localhost, and `Origin` with every write. A request with neither is not from a browser.
 */
function isCrossOrigin({ headers, url }: Request) {
  const site = headers.get('Sec-Fetch-Site');
  if (site) return site !== 'same-origin';
  const origin = headers.get('Origin');
  if (origin === null) return false;
  const hosts = [headers.get('X-Forwarded-Host')?.split(',')[0].trim(), headers.get('Host') ?? new URL(url).host];
  return !hosts.includes(origin.replace(/^https?:\/\//, ''));
}
