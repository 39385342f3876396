// Serves the browser client from the shop's own origin.
//
// The routes are the part of cartd's API that a shopper needs. The credentials come from the cookies, never from the
// request's headers, and cartd applies the shopper's rules to everything that is forwarded.
import type { Cart, Checkout } from '../types.js';
import { conceal, requireShown } from './buyer.js';
import { CartdError, cartdError, shopperProblem } from './error.js';
import { readOwnRequest } from './incoming.js';
import type { Session } from './session.js';
import { serverSnapshot } from './shopper.js';
import { errorOf, type Reply } from './transport.js';

/** The methods that are forwarded for each path under a cart. */
const cartRoutes: [path: RegExp, ...methods: string[]][] = [
  [/^$/, 'GET', 'PATCH'],
  [/^\/(operations|quote|checkout|events\/tickets)$/, 'POST'],
  [/^\/line-items$/, 'POST', 'DELETE'],
  [/^\/line-items\/[\w-]+$/, 'PATCH', 'DELETE'],
  [/^\/discount-codes\/[^/]+$/, 'PUT', 'DELETE'],
  [/^\/events$/, 'GET'],
];

const requestHeaders = ['Cart-Context', 'Content-Type', 'Idempotency-Key', 'If-Match', 'If-None-Match', 'Last-Event-ID', 'Prefer'];
const responseHeaders = ['Cart-Context', 'Content-Type', 'ETag', 'Idempotent-Replayed', 'Preference-Applied', 'Retry-After'];

/** How long an event stream lasts, in ms. Reconnecting checks the cookies again, which ends a stream after a logout. */
const streamLifetime = 5 * 60_000;

/**
 * Responds to a request of the browser client.
 * @param open returns the request's session, which appends its cookies to the given headers
 */
export async function serve(request: Request, open: (headers: Headers) => Promise<Session>, onError: (error: unknown) => void) {
  // no-transform keeps proxies and frameworks from compressing, and so delaying, events.
  const headers = new Headers({ 'Cache-Control': 'private, no-store, no-transform', 'X-Content-Type-Options': 'nosniff' });
  try {
    const body = await readOwnRequest(request);
    return await route(request, body, await open(headers), headers);
  } catch (error) {
    if (!(error instanceof CartdError)) throw error;
    if (error.problem.status === 401 || (error.cause && !request.signal.aborted)) onError(error);
    const problem = shopperProblem(error);
    headers.set('Content-Type', 'application/problem+json');
    if (error.retryAfter) headers.set('Retry-After', `${Math.ceil(error.retryAfter / 1000)}`);
    return new Response(JSON.stringify(problem), { status: problem.status, headers });
  }
}

async function route(request: Request, body: Uint8Array, session: Session, headers: Headers): Promise<Response> {
  const { method } = request;
  const { pathname } = new URL(request.url);

  const [, cartId, path = ''] = /\/v1\/carts\/([\w-]{22})(\/.*)?$/.exec(pathname) ?? [];
  if (cartId && cartRoutes.some(([pattern, ...methods]) => pattern.test(path) && methods.includes(method))) {
    await session.check(cartId);
    return forward(request, body, session, headers, `/carts/${cartId}`, path);
  }

  const [, checkoutId, action = ''] = /\/v1\/checkouts\/([\w-]{22})(\/cancel|\/pay|\/settle)?$/.exec(pathname) ?? [];
  if (checkoutId && method === (action ? 'POST' : 'GET')) {
    const isPayment = action === '/pay' || action === '/settle';
    const result = await (isPayment ? session.callPayment(checkoutId, action, body.length ? body : undefined) : session.callCheckout(method, checkoutId, action));
    if (!result) throw cartdError(404, '/problems/checkout-not-found', 'There is no such checkout.');
    return Response.json(result, { headers });
  }

  if (method === 'POST' && pathname.endsWith('/v1/carts')) {
    const { cart, context, created } = conceal(session, await session.ensure());
    headers.set('Cart-Context', context);
    return Response.json(cart, { status: created ? 201 : 200, headers });
  }

  if (method === 'GET' && pathname.endsWith('/session')) return Response.json(serverSnapshot(session, await session.load()), { headers });

  throw cartdError(404, '/problems/not-found', 'There is no such route.');
}

async function forward(request: Request, body: Uint8Array, session: Session, headers: Headers, cart: string, path: string) {
  const { method } = request;
  // The cookie authorizes the stream. A real ticket would be a credential that outlives a logout.
  if (path === '/events/tickets') return Response.json({ ticket: 'cookie', expires_at: new Date(Date.now() + 60_000) }, { status: 201, headers });

  if (path === '/events' || path === '/checkout') requireShown(session);

  const stream = path === '/events' ? new AbortController() : undefined;
  if (stream) request.signal.addEventListener('abort', () => stream.abort());
  const reply = await session.transport.send({
    method,
    path: cart + path,
    headers: { ...Object.fromEntries(requestHeaders.map((name) => [name, request.headers.get(name)])), ...session.credentials },
    body: body.length ? body : undefined,
    deadline: session.deadline,
    rounds: 1, // The browser retries.
    stream: stream?.signal,
  });
  const { response } = reply;
  if (response.status === 401) throw errorOf(reply);

  for (const name of responseHeaders) {
    const value = response.headers.get(name);
    if (value) headers.set(name, value);
  }
  if (response.ok && stream) {
    headers.set('X-Accel-Buffering', 'no'); // for nginx
    return new Response(relay(response, stream), { headers });
  }
  if (response.ok && path === '/checkout') await session.opened((reply as Reply<Checkout>).body);
  else if (response.ok && method !== 'GET') session.wrote(response);
  return new Response(JSON.stringify(concealBody(session, reply.body as Cart | { cart?: Cart })), { status: response.status, headers });
}

/** Is like `conceal` for the body of a response, which may be a cart or contain one. */
function concealBody(session: Session, body?: Cart | { cart?: Cart }) {
  return body && 'line_items' in body ? conceal(session, { cart: body }).cart : conceal(session, body);
}

/** Copies an event stream. It ends normally even if the node dies, because frameworks log a failed body as a crash. */
function relay(response: Response, upstream: AbortController) {
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const timer = setTimeout(() => upstream.abort(), streamLifetime);
  let canceled = false;
  upstream.signal.addEventListener('abort', () => clearTimeout(timer));
  return new ReadableStream({
    async pull(controller) {
      const { value } = await reader.read().catch(() => ({ value: undefined }));
      if (canceled) return;
      if (value) return controller.enqueue(value);
      upstream.abort();
      controller.close();
    },
    cancel() {
      canceled = true;
      upstream.abort();
    },
  });
}
