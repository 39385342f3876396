// The cart page of a shop that takes over agents' carts.
import assert from 'node:assert/strict';
import { eventually } from './harness.js';
import { pages } from './pay-shop.js';
import { script } from './static.js';

/** Sets the page that an agent's link opens. */
export function serveCartPage(jwt = '') {
  pages.set('/cart', `<!doctype html><html lang="en"><title>Shop</title><link rel="icon" href="data:,"><meta name="cartd-jwt" content="${jwt}">
    ${script.replace('data-', 'data-handoff data-')}
    <main><h1>Shop</h1><cartd-add sku="TEA"></cartd-add>
    <cartd-cart inline pay fields="email"><input slot="fields" type="hidden" name="page" value="/cart"></cartd-cart></main>`);
}

/** Waits until the page's saved cart has these quantities by SKU, and returns the cart's id. */
export const expectLines = (page, want) => eventually(async () => {
  const { id, lines, pending } = await page.evaluate(async () => {
    const cart = await (await import(document.querySelector('script[data-handoff]').src)).cart;
    return { id: cart.key?.id, lines: cart.current.line_items.map(({ sku, quantity }) => [sku, quantity]), pending: cart.pending.length };
  });
  assert.deepEqual([Object.fromEntries(lines), pending], [want, 0]);
  return id;
});

export const linesOf = (quantities) => ({ line_items: Object.entries(quantities).map(([id, quantity]) => ({ item: { id }, quantity })) });

export const quantitiesOf = (cart) => Object.fromEntries(cart.line_items.map(({ item, quantity }) => [item.id, quantity]));
