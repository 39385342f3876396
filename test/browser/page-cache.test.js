// Tests an add that is being stored when its page enters the back/forward cache. The tests dispatch the cache's events
// themselves, to hit that moment. webkit.test.js uses a real cache.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { inBrowser } from './harness.js';
import { Visit } from './pay-visit.js';
import { button, cartOf, desktop, expectCount, expectTotal, jwtFor } from './static.js';

const iPhone = {
  ...desktop,
  userAgent: 'Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) CriOS/123.0 Mobile/15E148 Safari/604.1',
  expected: /\b404\b.*\/v1\//, // A read of the cart can overlap the logout.
};

/** Leaves the page during a customer's second add, and opens another tab. The page's global `outcome` has the add's result. */
async function leaveDuringAdd(page, { logOut } = {}) {
  const visit = new Visit(page, { jwt: jwtFor(randomUUID()) });
  await page.goto(visit.path);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€18.90');
  await page.locator('cartd-cart').evaluate(({ model }) => {
    globalThis.outcome = model.client.add({ sku: 'MUG' }).then(() => 'saved', ({ problem }) => problem.type);
    dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }));
  });
  if (logOut) visit.render({});
  const tab = await page.context().newPage();
  await tab.goto(visit.path);
  return tab;
}

const outcomeAfterBack = (page) => page.evaluate(() => {
  dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }));
  return globalThis.outcome;
});

inBrowser('in Chromium, leaving the page does not abort an add', desktop, async (page) => {
  await expectCount(await leaveDuringAdd(page), 2);
});

inBrowser('on an iPhone, Back finishes an add', iPhone, async (page) => {
  const tab = await leaveDuringAdd(page);
  await expectCount(tab, 1);
  assert.equal(await outcomeAfterBack(page), 'saved');
  await expectCount(tab, 2);
});

inBrowser("on an iPhone, Back after a logout does not add to the next shopper's cart", iPhone, async (page) => {
  const tab = await leaveDuringAdd(page, { logOut: true });
  await button(tab, 'Add to cart').click();
  await expectTotal(tab, '€18.90');
  assert.equal(await outcomeAfterBack(page), '/problems/cart-replaced');
  assert.equal((await cartOf(tab)).total_quantity, 1);
});
