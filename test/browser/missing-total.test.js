// Tests the custom elements while a node holds back display quotes.
import assert from 'node:assert/strict';
import { checkAccessibility, inBrowser } from './harness.js';
import { expectText } from './shop.js';
import { button, desktop, expectInView, expectTotal, field, fillDetails, goToBank, holdBackQuotes, node, open, panel, phone, script, withDrawer, withInline } from './static.js';

const notice = (page, hasText) => page.locator('[part~=info]', { hasText });

/** Opens a page whose time passes only on request, and adds a mug. */
async function openWithMug(page, body, options) {
  await page.clock.install();
  await open(page, body, options);
  // The page counts its own quotes, because Playwright reports a request only some time after its start.
  await page.evaluate(async (node) => {
    const client = await (await import(`${node}/cartd.js`)).cart;
    const { quote } = client;
    globalThis.quotes = [];
    client.quote = () => {
      quotes.push(quote());
      return quotes.at(-1);
    };
  }, node);
  await page.clock.pauseAt(Date.now() + 60_000);
  await button(page, 'Add to cart').click();
  await page.locator('[aria-busy=false]', { hasText: '€14.00' }).waitFor();
}

/** Lets time pass, and returns the number of quotes meanwhile. */
async function quotesDuring(page, seconds) {
  const finished = () => page.evaluate(async () => (await Promise.all(quotes)).length);
  const before = await finished();
  for (let second = 0; second < seconds; second++) {
    await page.clock.runFor(1000);
    await finished();
  }
  return (await finished()) - before;
}

inBrowser('a browsing shopper sees the subtotal and no failure, and rarely asks again', phone, async (page) => {
  const shop = await holdBackQuotes(page);
  await openWithMug(page, withDrawer);
  assert.equal(await quotesDuring(page, 19), 0);
  await expectText(panel(page), /Stoneware mug.* You will see your total before you pay\. Subtotal €14\.00 Total … Check out/);
  await page.clock.resume();
  await checkAccessibility(page, 'total-later');

  shop.busy = false;
  await page.clock.fastForward(60_000);
  await expectTotal(page, '€14.00');
  assert.doesNotMatch(await panel(page).innerText(), /your total/i);
});

inBrowser('the form asks again soon, reports a long wait, and slows down when it is closed', desktop, async (page) => {
  await holdBackQuotes(page);
  await openWithMug(page, withDrawer);
  await button(page, 'Check out').click();
  const count = await quotesDuring(page, 21);
  assert.ok(count >= 6 && count <= 21, `${count} quotes in 21 s`);
  await expectText(panel(page), /We are calculating your total/);
  await quotesDuring(page, 16);
  await expectText(panel(page), /We cannot calculate your total/);

  await button(page, 'Close').click();
  await page.getByText('You will see your total').waitFor({ state: 'attached' });
  assert.equal(await quotesDuring(page, 19), 0);
});

inBrowser('an inline cart asks again soon only once its form is in use', desktop, async (page) => {
  const shop = await holdBackQuotes(page);
  await openWithMug(page, withInline);
  assert.equal(await quotesDuring(page, 10), 0);
  await field(page, 'Email').focus();
  shop.busy = false;
  assert.equal(await quotesDuring(page, 2), 1);
  await expectTotal(page, '€14.00');
});

inBrowser('a late total is ordered only after the shopper has had time to see it', phone, async (page) => {
  const order = async () => {
    await button(page, 'Continue to payment').press('Enter');
    await quotesDuring(page, 0);
    await button(page, 'Continue to payment').waitFor();
  };
  let openings = 0;
  page.on('request', (request) => (openings += request.method() === 'POST' && request.url().endsWith('/checkout')));
  await openWithMug(page, withDrawer);
  await button(page, 'Check out').click();
  await fillDetails(page, 'late@shop.example');
  await expectTotal(page, '€18.90');
  const shop = await holdBackQuotes(page);
  await button(page, 'Increase quantity of Stoneware mug').click();
  await expectTotal(page, '…');

  await order();
  assert.equal(await panel(page).getByRole('alert').innerText(), '');
  await expectInView(notice(page, 'We are calculating your total'));
  shop.busy = false;
  await order();
  await expectTotal(page, '€32.90');
  await order();
  await expectInView(notice(page, 'Your total is ready'));

  await page.clock.runFor(1000);
  await page.clock.resume();
  await checkAccessibility(page, 'total-ready');
  assert.equal(openings, 0);
  await goToBank(page, '€32.90');
});

inBrowser('a total that was on screen is ordered even if the quote for the last field is held back', desktop, async (page) => {
  await openWithMug(page, withInline);
  await fillDetails(page, 'seen@shop.example');
  await expectTotal(page, '€18.90');
  await holdBackQuotes(page);
  await field(page, 'Full name').fill('Ada King');
  await field(page, 'Full name').evaluate((input) => input.form.requestSubmit());
  await page.getByText('Pay €18.90 to').waitFor();
});

inBrowser("a page's own text for the message stays", desktop, async (page) => {
  await holdBackQuotes(page);
  const texts = '<script type="application/json" id="cartd-texts">{"pricing_unavailable":"Summan dröjer."}</script>';
  await openWithMug(page, withDrawer, { head: texts + script });
  await expectText(panel(page), /Summan dröjer\./);
});
