// Asks whether products can be bought. This needs no cart and no credentials.
import type { components } from './openapi.gen.js';
import { baseURL, bodyOf, errorOf } from './request.js';
import type { Address, Fetch } from './types.js';

export type AvailabilityList = components['schemas']['AvailabilityList'];
export type AvailabilityStatus = components['schemas']['Availability']['status'];

export interface AvailabilityOptions {
  url: Address;
  currency: string;
  fetch?: Fetch;
}

const maxSkus = 100;
/** A query of this length takes no further SKU, because proxies limit URLs to about 8 KiB. */
const fullQuery = 4000;

/** Returns the status of each SKU. Long lists take several requests. */
export function fetchAvailability(skus: Iterable<string>, options: AvailabilityOptions): Promise<Map<string, AvailabilityStatus>> {
  return collectAvailability(skus, options.currency, async (path) => {
    const response = await (options.fetch ?? fetch)(`${baseURL(options.url)}/v1${path}`, { signal: AbortSignal.timeout(10_000) });
    const body = await bodyOf(response);
    if (!body.items) throw errorOf(body, response);
    return body;
  });
}

/** Splits `skus` into requests, and passes the path of each to `get`. */
export async function collectAvailability(skus: Iterable<string>, currency: string, get: (path: string) => Promise<AvailabilityList>) {
  const statuses = new Map<string, AvailabilityStatus>();
  const remaining = [...new Set(skus)].sort(); // Equal lists then share an entry in a CDN.
  while (remaining.length) {
    const query = new URLSearchParams({ currency });
    for (let count = 0; remaining.length && count < maxSkus && `${query}`.length < fullQuery; count++) query.append('sku', remaining.shift()!);
    const { items } = await get(`/availability?${query}`);
    for (const { sku, status } of items) statuses.set(sku, status);
  }
  return statuses;
}
