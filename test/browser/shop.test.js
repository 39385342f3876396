// @ts-check
// Tests how the shop of `cartd demo` explains partitions, merges, logins and purchases, and that it is accessible.
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { eventually, checkAccessibility, inBrowser } from './harness.js';
import { expectQuantityEverywhere, cutOff, expectInViewport, open, press, quantityOf, region, expectText, titles } from './shop.js';

/** @import { Page } from 'playwright-core' */

const [eu, us, ap] = titles;
const desktop = { viewport: { width: 1440, height: 900 } };
const phone = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

const receipt = (/** @type {Page} */ page) => page.getByRole('group', { name: 'What became of the changes' });
const guide = (/** @type {Page} */ page) => page.getByRole('group', { name: 'The first minute' });

/** Opens the shop and dismisses the guide. */
async function openWithoutGuide(/** @type {Page} */ page) {
  await open(page);
  await page.keyboard.press('Escape');
}

async function set(/** @type {Page} */ page, /** @type {string} */ title, /** @type {number} */ quantity) {
  const field = region(page, title).getByRole('textbox', { name: 'Quantity of Cotton tee' });
  const responded = page.waitForResponse('**/operations');
  await field.fill(String(quantity));
  await field.press('Enter');
  await responded;
}

inBrowser('the receipt reports an overwritten quantity as replaced', desktop, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, eu);
  await set(page, eu, 5);
  await set(page, us, 2);
  await press(page, eu, 'Reconnect');
  await expectText(receipt(page), /Cotton tee.* was 1, now 2 .*The 5 was replaced by the 2/);
  assert.doesNotMatch(await page.locator('body').innerText(), /lost/i);
  await checkAccessibility(page, 'replaced');
});

inBrowser('the receipt explains why a removed mug is back', desktop, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, eu);
  await press(page, eu, 'Remove Enamel mug');
  await region(page, eu).getByText('removed, not sent yet').waitFor();
  await press(page, us, 'One more Enamel mug');
  await region(page, us).getByText('+1, not sent yet').waitFor();
  await press(page, eu, 'Reconnect');
  await expectText(receipt(page), /Enamel mug.* now 1 Europe removed 2\. The United States added 1 meanwhile, which Europe had not seen, so it stays\./);
  await expectInViewport(receipt(page));
  await page.getByRole('button', { name: 'What if the last save won?' }).click();
  await expectText(receipt(page), /If the last save won: 3, not 1\./);
  const moments = await page.getByRole('list', { name: 'What happened' }).getByRole('listitem').evaluateAll((all) => all.map((each) => each.getAttribute('title')));
  assert.deepEqual(moments.slice(3), ['Europe was cut off', 'Enamel mug: Europe removed it', 'Enamel mug: The United States added 1', 'Europe was connected again']);
  await checkAccessibility(page, 'receipt');
});

inBrowser('equal concurrent adds are marked as unsent, then add up', desktop, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, eu);
  for (const title of [eu, us]) await press(page, title, 'One more Cotton tee');
  await region(page, eu).getByText('+1, not sent yet', { exact: true }).waitFor();
  await region(page, us).getByText('+1, not sent yet to Europe').waitFor();
  await checkAccessibility(page, 'waiting');
  await press(page, eu, 'Reconnect');
  await expectText(receipt(page), /Cotton tee.* was 1, now 3 .*1 \+ 1 \+ 1 = 3/);
  assert.equal(await page.getByText('not sent yet').count(), 0);
});

inBrowser('the drawer shows only the events that its region has', desktop, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, eu);
  await set(page, us, 4);
  await region(page, eu).getByRole('link', { name: 'Why 1 × Cotton tee?' }).click();
  await expectText(page.getByRole('dialog'), /^Why 1 × Cotton tee\? .*Europe added 1\./);
});

inBrowser('only regions that were cut off offer to reconnect', desktop, async (page) => {
  const offers = () => page.getByRole('button', { name: 'Reconnect' }).allTextContents();
  await openWithoutGuide(page);
  await cutOff(page, eu);
  await cutOff(page, us);
  assert.deepEqual(await offers(), ['Reconnect Europe', 'Reconnect United States']);
  await press(page, eu, 'Reconnect');
  await eventually(async () => assert.deepEqual(await offers(), ['Reconnect United States']));
});

inBrowser('a first visit during a cut either keeps an add or explains its rejection', desktop, async (page) => {
  await page.request.post('/demo/heal');
  await page.request.patch('/demo/links', { data: { links: ['us', 'ap'].flatMap((far) => [{ from: 'eu', to: far, cut: true }, { from: far, to: 'eu', cut: true }]) } });
  await page.goto('/');
  await eventually(async () => assert.equal(await quantityOf(page, us, 'Enamel mug'), 2));
  await press(page, us, 'Add Day pack');
  await press(page, eu, 'Add Headphones');
  await region(page, eu).getByRole('status').getByText('Not added: Headphones').waitFor();
  await checkAccessibility(page, 'unheard');
  await press(page, eu, 'Reconnect');
  await expectQuantityEverywhere(page, 'Day pack', 1);
  await expectQuantityEverywhere(page, 'Headphones', 0);
});

inBrowser('logins on two sides of a cut make one cart, and say where each unit came from', desktop, async (page) => {
  await page.request.post('/demo/heal');
  await page.goto('/login');
  await cutOff(page, eu);
  await press(page, eu, 'Log in');
  await expectText(page.getByRole('group', { name: 'Mia logged in on her laptop' }), /2 from this laptop/);
  await press(page, us, 'Log in');
  const loginReceipt = page.getByRole('group', { name: 'Mia logged in on her phone' });
  await expectText(loginReceipt, /Enamel mug blue 1 from this phone Headphones/);
  await press(page, eu, 'Reconnect');
  await expectText(loginReceipt, /Enamel mug blue 3 1 from this phone and 2 from the laptop/);
  await expectText(loginReceipt, /Rubber plant 1 from the laptop/);
  await loginReceipt.getByRole('button', { name: 'Log in again' }).click();
  await expectText(loginReceipt, /nothing changed/);
  for (const title of [eu, us]) await expectText(region(page, title), /Buy €204\.90/);
  await checkAccessibility(page, 'login');

  await loginReceipt.getByRole('button', { name: 'Set the older things aside' }).click();
  await expectText(region(page, eu), /Buy €147\.90/);
  await page.reload();
  await press(page, us, 'Put back');
  await press(page, ap, 'Log in');
  await expectQuantityEverywhere(page, 'Enamel mug', 3);
  await region(page, ap).getByRole('link', { name: 'Why 1 × Headphones?' }).click();
  await expectText(page.getByRole('dialog'), /A login in the United States brought 1\./);
});

// The browser logs every 4xx and 5xx response, including the two rejections that this test expects.
inBrowser('three regions buy at once, and there is one order', { ...desktop, expected: /\b409\b.*\/(complete|payments)\)|\b503\b.*\/checkout\)/ }, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, ap);
  const added = page.waitForResponse('**/operations');
  await page.route('**/complete', (route) => added.then(() => route.continue()));
  const buttons = page.getByRole('button', { name: 'Buy €86.90' });
  await buttons.nth(2).waitFor();
  assert.equal(await buttons.evaluateAll((all) => all.map((button) => /** @type {HTMLElement} */ (button).click()).length), 3);
  await press(page, us, 'One more Enamel mug');
  await expectText(page.getByRole('group', { name: 'What became of the purchase' }), /3 presses 1 order €86\.90 seen, and charged 1 × Enamel mug/);
  await page.getByRole('heading', { name: 'Already bought as order 1' }).waitFor();
  await expectText(region(page, ap), /Not sold from here The ledger/);
  await press(page, ap, 'Add Headphones');
  await page.getByText('sold', { exact: true }).first().waitFor();
  await checkAccessibility(page, 'order');

  await press(page, ap, 'Reconnect');
  for (const title of titles) await expectText(region(page, title), /Total €147\.90/);
  const { checkouts } = await (await page.request.get(`/demo/nodes/ap-1/v1/checkouts?state=completed&cart_id=${new URL(page.url()).searchParams.get('cart')}`)).json();
  assert.deepEqual(checkouts.map((/** @type {any} */ { total }) => total.amount), [8690]);
});

inBrowser('a late response does not bring back a cut that has ended', desktop, async (page) => {
  await openWithoutGuide(page);
  const reconnect = page.getByRole('button', { name: `Reconnect ${ap}` });
  await page.route('**/demo/regions/ap', async (route) => {
    const response = await route.fetch();
    await reconnect.waitFor();
    await page.request.post('/demo/heal');
    await reconnect.waitFor({ state: 'detached' });
    await page.evaluate(() => new MutationObserver(() => document.body.textContent?.includes('Reconnect Asia') && console.error('the cut is back'))
      .observe(document.body, { subtree: true, childList: true, characterData: true }));
    await route.fulfill({ response });
  });
  await Promise.all([page.waitForResponse('**/demo/regions/ap'), page.getByRole('button', { name: `Cut off ${ap}` }).click()]);
  await press(page, eu, 'One more Enamel mug');
  await expectQuantityEverywhere(page, 'Enamel mug', 3);
});

for (const by of ['the mouse', 'Enter']) {
  inBrowser(`four steps of the guide lead a new visitor to a receipt, with ${by}`, desktop, async (page) => {
    await open(page);
    await guide(page).locator(':focus').waitFor();
    for (let presses = 0; presses < 4; presses++) await (by === 'Enter' ? page.keyboard.press('Enter') : page.locator('.primary').click());
    await expectText(receipt(page), /Enamel mug.* now 1/);
    if (by === 'Enter') await checkAccessibility(page, 'guided');
  });
}

/** The buttons of the guide's second chapter, each with the region that it names and the text that this region then shows. */
const selling = /** @type {const} */ ([
  ['End the sale', eu, /Rubber plant €29\.00.*Total €86\.90/],
  ['Buy in Europe', eu, /The button said €86\.90, but the total is now €92\.90.*Rubber plant: was €29\.00, now €35\.00/],
  ['Take the back end down', eu, /back end is not responding.*Total unknown/],
  ['Add a mug in the United States', us, /Subtotal €102\.00.*Total unknown/],
  ['Buy in the United States', us, /Not sold: there is no total/],
  ['Restart the back end', us, /Total €106\.90/],
  ['Buy in the United States', us, /Order 1 €106\.90/],
]);

/** Waits until a phone shows a region's column. */
const expectShown = (/** @type {Page} */ page, /** @type {string} */ title) =>
  eventually(async () => assert.equal(Math.round((await region(page, title).boundingBox())?.x ?? NaN), 16, `the position of ${title}`));

inBrowser('the guide ends the sale and takes the back end down, and a phone follows it', { ...phone, expected: /\b(409|503)\b.*\/checkout\)/ }, async (page) => {
  await open(page);
  await expectText(region(page, eu), /Total €86\.90/);
  await page.getByRole('button', { name: 'Guide me' }).click();
  const chapter = page.getByRole('group', { name: 'Prices and totals' });
  for (const [name, title, text] of selling) {
    const button = chapter.getByRole('button', { name });
    await button.waitFor();
    await expectShown(page, title);
    await expectInViewport(button);
    await button.click();
    await expectText(region(page, title), text);
    if (name === 'Take the back end down') await checkAccessibility(page, 'down');
  }
  await chapter.getByRole('button', { name: 'Done' }).click();
  await chapter.waitFor({ state: 'detached' });
});

inBrowser('on a phone, the guide switches to the region that it names, and leads on to killing a node', phone, async (page) => {
  await open(page);
  for (const [name, title] of [['Cut Europe off', eu], ['Remove the mug in Europe', eu], ['Add a mug in the United States', us], ['Connect Europe again', eu], ['Next: kill a node', eu]]) {
    const button = guide(page).getByRole('button', { name });
    await button.waitFor();
    await expectShown(page, title);
    await button.click();
  }
  await page.getByRole('group', { name: 'Kill a node' }).getByRole('button', { name: 'Add headphones in Europe' }).waitFor();
});

inBrowser('a product that is added while the back end is down gets its price afterward', desktop, async (page) => {
  await openWithoutGuide(page);
  await page.getByRole('button', { name: 'Take it down' }).click();
  await page.getByRole('heading', { name: 'The shop’s back end is down' }).waitFor();
  await press(page, eu, 'All');
  await press(page, eu, 'Add Candle'); // No other test adds it, so no node has cached its price.
  await expectText(region(page, ap), /Candle: no price yet.*Total unknown/);
  await page.getByRole('button', { name: 'Bring it back' }).click();
  for (const title of titles) await expectText(region(page, title), /Candle €16\.00.*Total €102\.90/);
});

inBrowser('product tiles look like buttons without hovering', desktop, async (page) => {
  await open(page);
  const look = await region(page, eu).getByRole('button', { name: 'Add Headphones' }).evaluate((tile) => {
    const { content, opacity } = getComputedStyle(tile, '::after');
    return [getComputedStyle(tile).borderTopWidth, content, opacity];
  });
  assert.deepEqual(look, ['1px', '"+"', '1']);
});

inBrowser('the first view is under 140 kB, and Escape dismisses the guide permanently', desktop, async (page) => {
  await open(page);
  await guide(page).waitFor();
  const bytes = await page.evaluate(() => performance.getEntries().reduce((sum, entry) => sum + (entry instanceof PerformanceResourceTiming ? entry.transferSize : 0), 0));
  assert.ok(bytes > 0 && bytes < 140_000, `${bytes} bytes`);
  await checkAccessibility(page, 'first');
  await page.keyboard.press('Escape');
  await guide(page).waitFor({ state: 'detached' });
  await open(page);
  assert.equal(await guide(page).count(), 0);
});

inBrowser('the last request can be copied, and counts once when it is run', { ...desktop, permissions: ['clipboard-read', 'clipboard-write'] }, async (page) => {
  await openWithoutGuide(page);
  await press(page, eu, 'Add Headphones');
  await page.getByText(/The requests? behind the last click/).click();
  await page.getByText('2 nodes held the change').waitFor();
  await page.getByRole('button', { name: 'Copy as curl' }).click();
  await page.getByText('Copied.').waitFor();
  const curl = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(execSync(`${curl} --silent --noproxy '*'`, { encoding: 'utf8' }), /^HTTP\/1.1 200.*"total_quantity":5/s);
  await checkAccessibility(page, 'request');
});

inBrowser('on a phone, no bar covers Buy, and a region that is cut off stands out', phone, async (page) => {
  await open(page);
  await guide(page).getByRole('button', { name: 'Cut Europe off' }).click();
  await page.getByRole('button', { name: `Reconnect ${eu}` }).waitFor();
  const frames = await page.locator('.region').evaluateAll((all) => all.map((each) => getComputedStyle(each, '::before').borderTopStyle));
  assert.deepEqual(frames, ['dashed', 'none', 'none']);

  const buy = region(page, eu).getByRole('button', { name: 'Buy' });
  await eventually(async () => {
    await buy.evaluate((button) => scrollBy(0, button.getBoundingClientRect().bottom + 2 - innerHeight));
    await expectInViewport(buy);
  });
});

inBrowser('a phone shows all quantities of a line that differs', phone, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, eu);
  await press(page, eu, 'One more Enamel mug');
  const quantities = region(page, eu).locator('.everywhere');
  await expectText(quantities, /^E 3 U 2 A 2$/);
  await expectInViewport(quantities);
  await checkAccessibility(page, 'phone');
});

inBrowser('the focus stays in the region whose line is removed', desktop, async (page) => {
  await openWithoutGuide(page);
  for (const product of ['Rubber plant', 'Cotton tee', 'Enamel mug']) {
    await region(page, us).getByRole('button', { name: `Remove ${product}` }).press('Enter');
    await expectQuantityEverywhere(page, product, 0);
    assert.equal(await region(page, us).locator(':focus').count(), 1);
  }
});

inBrowser('with reduced motion, a remote change stays highlighted for 2 s', { ...desktop, reducedMotion: 'reduce' }, async (page) => {
  await openWithoutGuide(page);
  await press(page, eu, 'One more Enamel mug');
  assert.deepEqual(await region(page, us).locator('.arrival').evaluate((mark) => [0, 1990, 2010].map((ms) => {
    mark.getAnimations()[0].currentTime = ms;
    return getComputedStyle(mark).opacity;
  })), ['1', '1', '0']);
});

inBrowser('long titles are not clipped, and headings stay visible in a long cart', desktop, async (page) => {
  const arabic = 'إبريق شاي كبير من النحاس الأحمر مع ستة أكواب صغيرة وصينية مزخرفة للضيوف';
  const line_items = Array.from({ length: 100 }, (_, i) => ({ sku: `S${i}`, title: { 97: 'W'.repeat(60), 98: arabic }[i] ?? `Thing ${i}` }));
  await page.request.post('/demo/heal');
  const { id } = await (await page.request.post('/demo/nodes/eu-1/v1/carts', { data: { currency: 'EUR', line_items } })).json();
  await page.goto(`/?cart=${id}`);
  const lines = page.locator('.region').first().locator('.line');
  for (const [{ viewport }, name] of /** @type {const} */ ([[desktop, '#region-eu'], [phone, '.dots b']])) {
    await page.setViewportSize(viewport);
    await lines.nth(99).evaluate((line) => line.scrollIntoView({ block: 'end' }));
    assert.deepEqual(await lines.locator('.title').evaluateAll((all) => all.filter((title) => title.scrollWidth > title.clientWidth).map((title) => title.textContent)), []);
    for (const seen of [lines.getByText(arabic), page.locator('h1'), page.locator('.verdict'), page.locator(name)]) await expectInViewport(seen);
  }
});

// A killed node rejects every read, write and quote that reaches it. The other regions must reject none.
const killedInEurope = /\b503\b.*\/nodes\/eu-[12]\/v1\/carts\/[\w-]+(\/operations|\/quote)?\)/;

inBrowser('the cart fails over to another node when its node is killed', { ...desktop, expected: killedInEurope }, async (page) => {
  await openWithoutGuide(page);
  await press(page, eu, 'Kill eu-1');
  await expectText(region(page, eu), /eu-1 was killed\. Switched to eu-2\..*Cotton tee.*Enamel mug.*Rubber plant.*Total €86\.90/);
  await page.reload(); // Reload to show the other node's cart instead of the page's cached copy.
  await expectText(region(page, eu), /Total €86\.90/);
  await expectQuantityEverywhere(page, 'Enamel mug', 2);
  await press(page, eu, 'Add Headphones');
  await region(page, us).getByText(/ later$/).waitFor();
  await region(page, eu).getByText('changed here').waitFor();

  await press(page, eu, 'Kill eu-2');
  await expectText(region(page, eu), /Changes are queued in this page/);
  await press(page, eu, 'One more Enamel mug');
  await region(page, eu).getByText('changed, not saved yet').waitFor();
  await checkAccessibility(page, 'killed');
  for (const node of ['eu-1', 'eu-2']) await press(page, eu, `Start ${node}`);
  await expectQuantityEverywhere(page, 'Enamel mug', 3);
});

inBrowser('a login on a device whose region is paused waits, and then merges', { ...desktop, expected: /\b50\d\b|ERR_/ }, async (page) => {
  await page.request.post('/demo/heal');
  await page.goto('/login');
  await expectText(region(page, us), /Headphones/);
  const rejected = [];
  page.on('response', (response) => response.status() === 422 && rejected.push(response.url()));
  await page.route('**/demo/nodes/us-*/**', (route) => route.fulfill({ status: 503, json: {} }));
  await page.reload();
  await press(page, us, 'Log in');
  await page.waitForResponse('**/demo/nodes/us-*/**');
  await page.unrouteAll();

  await expectText(page.getByRole('group', { name: 'Mia logged in on her phone' }), /1 from this phone/);
  assert.deepEqual(rejected, []);
});

inBrowser('a refused purchase in a region that is cut off leaves another region’s order on screen', { ...desktop, expected: /\b503\b.*\/checkout\)/ }, async (page) => {
  await openWithoutGuide(page);
  await cutOff(page, eu);
  await press(page, eu, 'Add Headphones');
  await press(page, us, 'Buy €86.90');
  const order = page.getByRole('group', { name: 'What became of the purchase' });
  await expectText(order, /1 order/);
  await region(page, eu).getByRole('button', { name: /^Buy €/ }).click();
  await expectText(region(page, eu), /Not sold from here/);
  await expectText(order, /1 order/);
});

inBrowser('without load, there is no latency, and a phone can tap "Start over"', phone, async (page) => {
  await page.goto('/load');
  await page.getByRole('heading', { name: /acknowledged/ }).waitFor();
  await eventually(async () => assert.deepEqual((await page.locator('.charts dd').allInnerTexts()).slice(0, 3), ['–', '–', '–']));
  await checkAccessibility(page, 'load-idle-phone');
  await page.goto('/login');
  assert.ok((await page.getByRole('button', { name: 'Start over' }).boundingBox()).height >= 44);
  await checkAccessibility(page, 'login-phone');
});
