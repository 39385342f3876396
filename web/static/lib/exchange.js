// @ts-check
// Records the last request that changed a cart, and its response.
import { signal } from '../vendor/signals.js';

/**
 * @typedef {{ status: number, durability: string | null, body: string, took: number }} Result
 * @typedef {{ url: string, init: RequestInit, result?: Result }} Exchange
 */

export const exchange = signal(/** @type {Exchange | null} */ (null));

/** Wraps `fetch` to record writes to a node's API. Cart creation is skipped, because no click causes it. */
export async function traced(/** @type {string} */ url, /** @type {RequestInit} */ init) {
  if (init.method === 'GET' || !/\/v1\/\w+\//.test(url)) return fetch(url, init);
  const sent = (exchange.value = { url, init });
  const began = performance.now();
  const response = await fetch(url, init);
  const body = await response.clone().text();
  const result = { status: response.status, durability: response.headers.get('Cart-Durability'), body, took: performance.now() - began };
  if (exchange.peek() === sent) exchange.value = { ...sent, result };
  return response;
}
