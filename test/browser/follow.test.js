// @ts-check
// Tests following a write, and the guide's experiment. With PSQL_DIR, the demo runs on PostgreSQL, and that directory has psql.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { checkAccessibility, eventually, inBrowser, tabTo } from './harness.js';
import { cutOff, demoState, expectInViewport, expectQuantityEverywhere, expectText, open, press, region } from './shop.js';

/** @import { Page } from 'playwright-core' */

const onPostgreSQL = Boolean(process.env.PSQL_DIR);
const store = onPostgreSQL ? 'postgresql' : 'sqlite';

const desktop = { viewport: { width: 1366, height: 768 } };
const phone = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

/** Requests to a killed node return 503. */
const expected = /\b503\b/;

const steps = (/** @type {Page} */ page) => page.getByRole('region', { name: 'Steps' });
const openSteps = (/** @type {Page} */ page) => steps(page).locator('li.open');
const copiesOnMap = (/** @type {Page} */ page) => page.locator('[data-copy]').evaluateAll((marks) => marks.map((mark) => mark.getAttribute('data-copy')));

/** Runs a command that the page or the demo has shown, and returns its output. */
const shell = (/** @type {string} */ command) =>
  execFileSync('sh', ['-c', command], { env: { ...process.env, PATH: `${process.env.PSQL_DIR}:${process.env.PATH}` }, encoding: 'utf8' }).trim();

/**
 * Reports whether the page's write waited for its peer long enough to be hedged, as it can on a busy machine. A hedge races
 * with the peer: it sends the write to the database and, in a whole cart, to the other regions.
 */
async function mayBeHedged(/** @type {Page} */ page) {
  const hedgeAfterMs = 20;
  const query = new URL(page.url()).searchParams;
  const write = await (await page.request.get(`/demo/carts/${query.get('cart')}/writes/${query.get('write')}`)).json();
  const response = write.steps.find((/** @type {any} */ step) => step.kind === 'responded');
  return response.after_ms >= hedgeAfterMs;
}

inBrowser('a write can be followed to every store with only a keyboard', { ...desktop, reducedMotion: 'reduce' }, async (page) => {
  await open(page);
  assert.equal(await page.getByRole('link', { name: 'Follow the write' }).count(), 0);
  await press(page, 'Europe', 'Add Headphones');
  await expectQuantityEverywhere(page, 'Headphones', 1);
  await checkAccessibility(page, `follow-link-${store}`);

  await tabTo(page, region(page, 'Europe').getByRole('link', { name: 'Follow the write' }));
  await page.keyboard.press('Enter');
  const stores = onPostgreSQL ? 3 : 6;
  await eventually(async () => assert.equal(await steps(page).getByText(/saves a (snapshot|journal entry)/).and(page.locator('li p')).count(), stores));
  await eventually(async () => assert.equal(await openSteps(page).count(), 0));

  const rows = (await steps(page).getByRole('listitem').allInnerTexts()).map((text) => text.replace(/\s+/g, ' '));
  const placeOf = (/** @type {RegExp} */ text) => {
    const place = rows.findIndex((row) => text.test(row));
    assert.ok(place >= 0, `no step matches ${text}: ${rows.join('\n')}`);
    return place;
  };
  const accepted = /^0\.0 ms eu-1 accepts the write Its id, called a dot, is [0-9a-f]+:\d+\. 1 copy$/;
  const savedInUS = onPostgreSQL ? /us-\d saves a snapshot in the database of the United States/ : /us-\d saves a journal entry/;
  const usualPath = [
    accepted,
    /eu-2 receives the delta from eu-1 2 copies/,
    /eu-1 gets the acknowledgement of eu-2/,
    /us-\d receives the delta from Europe/,
    savedInUS,
  ];
  const hedgedPath = [accepted, /us-\d receives the (delta|whole cart) from Europe/, savedInUS];

  const hedged = await mayBeHedged(page);
  const order = (hedged ? hedgedPath : usualPath).map(placeOf);
  assert.deepEqual(order, order.toSorted((a, b) => a - b));
  assert.ok(placeOf(/The shopper gets the response, 200/) > 0);
  assert.equal((await copiesOnMap(page)).length, onPostgreSQL ? 9 : 6);
  await checkAccessibility(page, `follow-${store}`);

  // The slider has the focus.
  await page.keyboard.press('Home');
  await expectText(page.locator('.copies'), /eu-1 accepts the write\. 1 copy in the memory of eu-1$/);
  assert.deepEqual(await copiesOnMap(page), ['eu-1']);
  for (let place = 0; place < order[1]; place++) await page.keyboard.press('ArrowRight');
  await expectText(page.locator('.copies'), hedged ? /copies in the memory of .*us-\d/ : /2 copies in the memory of (eu-1 and )?eu-2/);
  await checkAccessibility(page, `follow-step-${store}`);
  assert.equal(await page.evaluate(() => document.getAnimations().length), 0, 'nothing should move');
});

inBrowser('behind a cut link, steps stay open until they happen', phone, async (page) => {
  await open(page);
  await cutOff(page, 'Europe');
  await press(page, 'Europe', 'Add Headphones');
  await region(page, 'Europe').getByRole('link', { name: 'Follow the write' }).click();

  await steps(page).getByRole('listitem').getByText('The shopper gets the response').waitFor();
  await eventually(async () => assert.equal(await openSteps(page).count(), onPostgreSQL ? 4 : 2));
  await expectText(steps(page), /Asia Pacific has not received it yet.*The United States has not received it yet/);
  assert.ok((await copiesOnMap(page)).every((name) => name?.includes('eu')));
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, 'the page should not scroll horizontally');
  await expectInViewport(page.getByRole('slider'));
  await checkAccessibility(page, `follow-cut-${store}`);

  await page.getByRole('button', { name: 'Heal all' }).click();
  await eventually(async () => assert.equal(await openSteps(page).count(), 0), 60_000);
  assert.ok((await copiesOnMap(page)).some((name) => name?.includes('ap')));
});

inBrowser('a write that the demo has forgotten says so', { expected: /\b404\b/ }, async (page) => {
  await page.goto('/map?cart=27DJ8JkRKxi5fqndY4MCQw&write=<b>1:1');
  await expectText(page.getByRole('alert'), /remembers only a cart’s latest writes/);
});

const guide = (/** @type {Page} */ page) => page.getByRole('group', { name: 'Kill a node' });
const advance = (/** @type {Page} */ page, /** @type {string} */ name) => guide(page).getByRole('button', { name }).click();

// On PostgreSQL, the regions catch up through their databases.
inBrowser('the guide leads from the merge to the experiment', desktop, async (page) => {
  await open(page);
  const first = page.getByRole('group', { name: 'The first minute' });
  await first.getByRole('button', { name: 'Cut Europe off' }).click();

  // Until the nodes give up a link, they queue deltas for it.
  const linkIsDown = (/** @type {any} */ { from, to, round_trip_ms }) => ![from, to].includes('eu') || round_trip_ms === 0;
  await eventually(async () => assert.ok((await demoState(page)).links.every(linkIsDown)), 60_000);

  for (const name of ['Remove the mug in Europe', 'Add a mug in the United States']) await first.getByRole('button', { name }).click();
  await first.getByRole('button', { name: 'Connect Europe again' }).waitFor();
  await eventually(async () => assert.ok((await demoState(page)).stores.every((/** @type {any} */ store) => store.unsaved_carts === 0)));

  await first.getByRole('button', { name: 'Connect Europe again' }).click();
  await first.getByRole('button', { name: 'Next: kill a node' }).click({ timeout: 60_000 });
  await guide(page).waitFor();
});

async function startExperiment(/** @type {Page} */ page) {
  await open(page);
  await page.getByRole('link', { name: 'Map' }).click();
  await page.getByRole('button', { name: 'Try to lose a write' }).click();
}

/** Returns a function that says whether Europe's database has a row for the page's cart, and whether that has the headphones. */
async function rowReader(/** @type {Page} */ page) {
  const cart = new URL(page.url()).searchParams.get('cart');
  const { psql } = (await demoState(page)).stores[0];
  const query = `SELECT position('HEADPHONES' IN state) > 0 FROM carts WHERE id = decode(translate('${cart}==', '-_', '+/'), 'base64')`;
  return () => ({ '': 'missing', f: 'without the write', t: 'with the write' })[shell(`${psql} -At -c "${query}"`)];
}

for (const [screen, options] of Object.entries({ desktop, phone })) {
  if (onPostgreSQL) {
    inBrowser(`the peer saves the write of a killed node, on a ${screen}`, { ...options, expected }, async (page) => {
      await startExperiment(page);
      const row = await rowReader(page);
      await eventually(async () => assert.equal(row(), 'without the write'));

      await advance(page, 'Stop the database of Europe');
      await advance(page, 'Add headphones in Europe');
      await expectText(guide(page), /The shopper got a response after .* in the memory of eu-1.* eu-2/);
      await checkAccessibility(page, `experiment-${store}-${screen}`);
      await advance(page, 'Kill eu-1, which accepted it');
      await expectText(guide(page), /eu-1 has lost all its data\. The write is still in the memory of eu-2/);
      assert.equal(row(), 'without the write');

      // The experiment continues after a look at the map.
      await region(page, 'Europe').getByRole('link', { name: 'Follow the write' }).click();
      await expectText(steps(page), /eu-1 is killed.*No node has saved it in the database of Europe yet, which is stopped/);
      await checkAccessibility(page, `follow-stopped-${screen}`);
      await page.getByRole('link', { name: 'Back to the shop' }).click();
      assert.equal(row(), 'without the write');

      await advance(page, 'Start the database of Europe');
      await guide(page).getByText('eu-2 saved the write. Killing eu-1 lost nothing.').waitFor();
      assert.equal(row(), 'with the write');
      assert.match(shell(await guide(page).locator('pre').innerText()), /\| t\n\(1 row\)/);
      await checkAccessibility(page, `experiment-end-${store}-${screen}`);

      await advance(page, 'Next: prices');
      await page.getByRole('button', { name: 'End the sale' }).and(page.locator('.primary')).waitFor();
    });
  } else {
    inBrowser(`the peer serves the write of a killed node, on a ${screen}`, { ...options, expected }, async (page) => {
      await startExperiment(page);
      await advance(page, 'Add headphones in Europe');
      await expectText(guide(page), /The shopper got a response after .* eu-2/);
      await advance(page, 'Kill eu-1, which accepted it');
      await expectText(guide(page), /eu-1 is gone, and eu-2 serves the cart, with 1 × Headphones.*--database-url/);
      await checkAccessibility(page, `experiment-end-${store}-${screen}`);

      await page.getByRole('link', { name: 'Map', exact: true }).click();
      await page.getByRole('button', { name: 'Heal all' }).click();
      await page.getByRole('link', { name: 'Shop' }).click();
      await expectText(guide(page), /eu-1 is back\. While it was gone, eu-2 served the cart/);

      await advance(page, 'Next: prices');
      await page.getByRole('button', { name: 'End the sale' }).and(page.locator('.primary')).waitFor();
    });
  }
}

if (onPostgreSQL) {
  inBrowser('the map stops a database, whose unsaved carts grow and then drain', desktop, async (page) => {
    await open(page);
    await page.getByRole('link', { name: 'Map' }).click();
    await page.getByRole('button', { name: /^Database of Europe/ }).press('Enter');
    await page.getByRole('dialog').getByRole('button', { name: 'Stop' }).press('Enter');
    await page.keyboard.press('Escape');

    for (let i = 0; i < 12; i++) assert.ok((await page.request.post('/demo/nodes/eu-1/v1/carts', { data: { currency: 'EUR' } })).ok());
    await page.getByRole('button', { name: /^Database of Europe, stopped, 1\d unsaved/ }).waitFor();
    await checkAccessibility(page, 'map-stopped');

    await page.getByRole('button', { name: 'Heal all' }).click();
    await page.getByRole('button', { name: 'Database of Europe, 0 unsaved' }).waitFor();
  });

  inBrowser('a lost write leaves the history, so later merges get a receipt', { ...desktop, expected }, async (page) => {
    await open(page);
    await page.keyboard.press('Escape');
    const change = async (/** @type {string} */ path, /** @type {object} */ data) => assert.ok((await page.request.patch(`/demo/${path}`, { data })).ok());
    await eventually(async () => assert.ok((await demoState(page)).stores.every((/** @type {any} */ store) => store.unsaved_carts === 0)));
    await change('stores/eu', { stopped: true });
    await cutOff(page, 'Europe');
    await press(page, 'Europe', 'Add Headphones');
    await region(page, 'Europe').getByText('+1, not sent yet').waitFor();
    for (const node of ['eu-1', 'eu-2']) await change(`nodes/${node}`, { state: 'killed' });
    await page.request.post('/demo/heal');
    for (const node of ['eu-1', 'eu-2']) await change(`nodes/${node}`, { state: 'running' });
    await eventually(async () => assert.ok((await demoState(page)).nodes.every((/** @type {any} */ node) => node.ready)), 60_000);
    await page.reload();
    await expectQuantityEverywhere(page, 'Headphones', 0);

    await cutOff(page, 'Europe');
    for (const title of ['Europe', 'United States']) await press(page, title, 'One more Enamel mug');
    await region(page, 'United States').getByText('+1, not sent yet').waitFor();
    await press(page, 'Europe', 'Reconnect');
    const receipt = page.getByRole('group', { name: 'What became of the changes' });
    await receipt.waitFor({ timeout: 60_000 });
    await expectText(receipt, /was 2, now 4/);
    assert.doesNotMatch(await receipt.innerText(), /Headphones/);
  });

  inBrowser('a region whose node cannot load the cart does not claim to wait for it', { ...desktop, expected }, async (page) => {
    await open(page);
    const change = async (/** @type {string} */ path, /** @type {object} */ data) => assert.ok((await page.request.patch(`/demo/${path}`, { data })).ok());
    await change('regions/eu', { cut: true });
    await change('stores/eu', { stopped: true });
    const { id } = await (await page.request.post('/demo/nodes/us-1/v1/carts', { data: { currency: 'EUR' } })).json();
    await page.goto(`/?cart=${id}`);
    await expectText(region(page, 'Europe'), /eu-\d cannot serve this cart right now/);

    await change('stores/eu', { stopped: false });
    await expectText(region(page, 'Europe'), /Europe has not received this cart yet/);
  });
} else {
  inBrowser('with one node in a region, the experiment and the tour say that they need two', desktop, async (page) => {
    await page.goto(`${process.env.SINGLE_NODES_URL}/map`);
    await page.getByRole('button', { name: 'Try to lose a write' }).click();
    await expectText(guide(page), /needs two in a region/);
    await page.getByRole('link', { name: 'Tour' }).click();
    await page.getByRole('heading', { name: 'The tour needs two nodes in each region' }).waitFor();
  });

  inBrowser('the demo links to the API reference, whose examples use a node', desktop, async (page) => {
    await open(page);
    await page.getByRole('link', { name: 'API reference' }).click();
    await page.locator('#operations-carts-CreateCart .opblock-summary-control').click();

    const command = await page.locator('.route-example pre').innerText();
    assert.match(command, /\/demo\/nodes\/eu-1\/v1\/carts/);
    await page.getByRole('button', { name: 'Execute' }).click();
    await page.locator('.live-responses-table').getByText('201', { exact: true }).waitFor();
  });
}
