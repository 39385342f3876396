// Tests what <cartd-cart pay> says if an earlier payment blocks the next order.
import { randomUUID } from 'node:crypto';
import { checkAccessibility, inBrowser } from './harness.js';
import { alert, atBank, orderButton, step } from './pay-visit.js';
import { expectText } from './shop.js';
import { expectTotal, jwtFor, script, smallPhone } from './static.js';

const blocked = { ...smallPhone, expected: /\b(404|409)\b.*\/v1\/checkouts\// };
const withBank = /^An earlier payment is still with your bank/;
const inProgress = /^An earlier payment for this cart is still in progress/;

/** Submits a debit, and fills in the form for another order on the next visit. */
async function returnAfterDebit(page, options) {
  const visit = await atBank(page, options);
  const settled = page.waitForResponse('**/settle');
  await visit.return({ state: 'processing' });
  await settled;
  await step(page).waitFor();
  await page.locator('cartd-cart').evaluate(({ model }) => model.startedPayment.forget());

  await page.goto(visit.path);
  await page.locator('cartd-add button').click();
  await expectTotal(page, '€32.90');
  await visit.showForm();
}

const withTexts = (texts) => ({ head: `${script}<script type="application/json" id="cartd-texts">${JSON.stringify(texts)}</script>` });

for (const [name, options, text] of [
  ['a guest', {}, withBank],
  ['a customer', { jwt: jwtFor(randomUUID()) }, withBank],
  ['a shop with a general text', withTexts({ 'payment-pending': 'Wait.' }), /^Wait\.$/],
  ['a shop with both texts', withTexts({ 'payment-pending': 'Wait.', 'payment-pending.processing': 'Bank.' }), /^Bank\.$/],
]) {
  inBrowser(`a debit that blocks an order is explained for ${name}`, blocked, async (page) => {
    await returnAfterDebit(page, options);
    await orderButton(page).click();
    await expectText(alert(page), text);
    if (name === 'a guest') await checkAccessibility(page, 'pay-debit');
  });
}

for (const [name, response] of Object.entries({
  'is not processing': { json: { id: 'earlier', state: 'open', payment: { attempt: 1, state: 'pending' } } },
  'cannot be read': { status: 404, json: { type: '/problems/checkout-not-found', status: 404, detail: '' } },
})) {
  inBrowser(`a blocking payment that ${name} has the general text`, blocked, async (page) => {
    await returnAfterDebit(page);
    await page.route('**/v1/checkouts/*', (route) => route.fulfill(response));
    await orderButton(page).click();
    await expectText(alert(page), inProgress);
  });
}
