// Tests the elements in WebKit, with its back/forward cache. NAVIGATIONS sets the length of the walk, and SEED its steps.
import assert from 'node:assert/strict';
import { createHash, randomInt } from 'node:crypto';
import { checkBackButton } from './back-button.js';
import { purchase } from './remote-purchase.js';
import { node } from './static.js';
import { inWebKit } from './webkit.js';

const navigations = Number(process.env.NAVIGATIONS || 300);
const seed = process.env.SEED === 'random' ? randomInt(1e9) : process.env.SEED || 1;

/**
 * Runs in the page. It adds `mugs` and waits until each is shown, and navigates after `pause` ms. With `tea`, it also adds
 * a line of that name at the last moment, which the shopper never sees.
 */
async function visit({ until, sleep }, { mugs = 0, pause = 0, tea, atPageHide, way }) {
  // A new button has no confirmation left from an earlier add.
  const newButton = (attributes) => {
    document.body.insertAdjacentHTML('afterbegin', `<cartd-add quiet ${attributes}></cartd-add>`);
    const element = document.body.firstElementChild;
    return until(() => element.shadowRoot?.querySelector('button'));
  };
  for (let i = 0; i < mugs; i++) {
    const button = await newButton('sku="MUG"');
    button.click();
    await until(() => button.hasAttribute('data-added'));
  }
  const teaButton = tea && (await newButton(`sku="SENCHA" options='{"name":"${tea}"}'`));
  await sleep(pause);
  if (atPageHide) addEventListener('pagehide', () => teaButton?.click(), { capture: true, once: true });
  else teaButton?.click();

  if (way === 'back') history.back();
  else if (way === 'reload') location.reload();
  else Object.assign(document.createElement('a'), { href: `/?${crypto.randomUUID()}` }).click();
}

/** Waits until the page has sent its queue and shows the node's count. It returns the quantities of each product's lines there. */
async function savedQuantities(tab) {
  const { id, token } = await tab.run(async ({ until }, node) => {
    const client = await (await import(`${node}/cartd.js`)).cart;
    await client.refresh();
    await until(() => !client.pending.length);
    return client.key;
  }, node);
  const cart = await (await fetch(`${node}/v1/carts/${id}`, { headers: { 'Cart-Token': token } })).json();
  await tab.run(({ find }, count) => find('[part=badge]', count), cart.total_quantity);
  const quantitiesOf = (sku) => cart.line_items.filter((line) => line.sku === sku).map((line) => line.quantity);
  return { mugs: quantitiesOf('MUG'), teas: quantitiesOf('SENCHA') };
}

inWebKit('a guest buys on a small phone', (tab) => purchase(tab));

inWebKit('a page that is left during a write blocks no other page, and finishes the write after Back', async (tab) => {
  tab.latency = 200;
  await tab.leave(visit, { mugs: 1, tea: 'late', atPageHide: true, way: 'link' });
  const { cached } = await tab.leave(visit, { mugs: 1, way: 'back' });
  assert.ok(cached, 'the page did not come from the back/forward cache');
  await tab.leave(visit, { mugs: 1, way: 'link' });
  assert.deepEqual(await savedQuantities(tab), { mugs: [3], teas: [1] });
});

inWebKit(`no add is lost, doubled or stuck in ${navigations} navigations with SEED=${seed}`, async (tab) => {
  let draws = 0;
  const pick = (...choices) => choices[createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() % choices.length];
  let shown = 0;
  let depth = 0;
  let restored = 0;
  for (let i = 1; i <= navigations; i++) {
    const way = pick('link', 'link', 'reload', ...(depth ? ['back', 'back'] : []));
    const mugs = shown ? pick(0, 1, 1, 2) : 1;
    const tea = pick(1, 2, 3, 4, 5) === 1 ? `tea ${i}` : undefined;
    tab.latency = pick(0, 30, 200);
    const { cached } = await tab.leave(visit, { mugs, tea, way, pause: pick(0, 0, 10, 50, 250), atPageHide: pick(true, false) });
    shown += mugs;
    depth += { link: 1, reload: 0, back: -1 }[way];
    if (cached) restored++;

    // Checking after every navigation would never leave a page with the previous page's queue.
    if (i % 20 && i < navigations) continue;
    const saved = await savedQuantities(tab);
    assert.deepEqual(saved.mugs, [shown], `mugs after ${i} navigations`);
    assert.deepEqual(saved.teas.filter((quantity) => quantity !== 1), [], `doubled teas after ${i} navigations`);
  }
  console.log(`${shown} adds were shown, and ${restored} pages came from the back/forward cache`);
  assert.ok(restored > 0, 'the back/forward cache was not used');
});

inWebKit("after a logout, Back does not restore the customer's input", (tab) => checkBackButton({
  go: (path) => tab.leave((_, path) => location.assign(path), path),
  back: () => tab.leave(() => history.back()),
  evaluate: (step) => tab.run(step),
  add: () => tab.run(async ({ press, total }) => {
    await press('button', 'Add to cart');
    await total('€');
  }),
  fill: () => tab.run(async ({ press, type }) => {
    await type('[name=greeting]', 'For Bea');
    await press('[name=consent]');
  }),
}));
