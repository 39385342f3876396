// Tests data-handoff, which takes over the cart in a shopping agent's link.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { expectLines, linesOf, quantitiesOf, serveCartPage } from './agent-shop.js';
import { inBrowser, server } from './harness.js';
import { desktop, jwtFor, node } from './static.js';

async function asAgent(method, path, quantities) {
  const headers = { 'Content-Type': 'application/json', 'UCP-Agent': `profile="${server}/agent.json"` };
  return (await fetch(`${node}/ucp/2026-08-25/carts${path}`, { method, headers, body: quantities && JSON.stringify(linesOf(quantities)) })).json();
}

const isCartOf = (cart, id) => cart.id.startsWith(`cart_${id}.`);

/** Loads a link, even if the page differs from it only in the fragment. */
async function follow(page, link) {
  await page.goto('about:blank');
  await page.goto(link);
}

inBrowser('a guest without lines claims the cart, and shares it with the agent', desktop, async (page) => {
  serveCartPage();
  const cart = await asAgent('POST', '', { MUG: 2 });
  await page.goto(cart.continue_url);
  assert.ok(isCartOf(cart, await expectLines(page, { MUG: 2 })));
  assert.equal(page.url(), `${server}/cart`);

  await page.locator('cartd-add button').click();
  await expectLines(page, { MUG: 2, TEA: 1 });
  assert.deepEqual(quantitiesOf(await asAgent('PUT', `/${cart.id}`, { MUG: 3 })), { MUG: 3, TEA: 1 });
  await expectLines(page, { MUG: 3, TEA: 1 });

  await follow(page, cart.continue_url);
  assert.ok(isCartOf(cart, await expectLines(page, { MUG: 3, TEA: 1 })));
});

for (const shopper of ['guest', 'customer']) {
  inBrowser(`a ${shopper} with lines raises them, and keeps a separate cart`, desktop, async (page) => {
    serveCartPage(shopper === 'customer' ? jwtFor(randomUUID()) : '');
    await page.goto('/cart');
    for (const TEA of [1, 2]) {
      await page.locator('cartd-add button').click();
      await expectLines(page, { TEA });
    }
    const cart = await asAgent('POST', '', { MUG: 2, TEA: 1 });
    for (let i = 0; i < 2; i++) {
      await follow(page, cart.continue_url);
      assert.ok(!isCartOf(cart, await expectLines(page, { MUG: 2, TEA: 2 })));
    }
  });
}

inBrowser('a customer without lines gets a copy', desktop, async (page) => {
  serveCartPage(jwtFor(randomUUID()));
  const cart = await asAgent('POST', '', { MUG: 2 });
  await page.goto(cart.continue_url);
  assert.ok(!isCartOf(cart, await expectLines(page, { MUG: 2 })));
  assert.deepEqual(quantitiesOf(await asAgent('GET', `/${cart.id}`)), { MUG: 2 });
});

inBrowser('a link that its sender has claimed gives a copy', desktop, async (page) => {
  serveCartPage();
  const cart = await asAgent('POST', '', { MUG: 2 });
  const [id, key] = cart.continue_url.split('#cartd=')[1].split('.');
  await fetch(`${node}/v1/carts/${id}/handoff`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ key, claim: true }) });
  await page.goto(cart.continue_url);
  assert.notEqual(await expectLines(page, { MUG: 2 }), id);
});

inBrowser('a wrong link is dropped, and one that gets no response is kept', { ...desktop, expected: /handoff/ }, async (page) => {
  serveCartPage();
  const { continue_url } = await asAgent('POST', '', { MUG: 2 });
  await page.goto(`${continue_url}x`);
  await expectLines(page, {});
  assert.equal(page.url(), `${server}/cart`);

  await page.route('**/handoff', (route) => route.abort());
  await follow(page, continue_url);
  await expectLines(page, {});
  await page.unroute('**/handoff');
  await page.reload();
  await expectLines(page, { MUG: 2 });
});
