// Tests the formatting of money, and the texts for shoppers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { euros, installed } from './shop-harness.js';

const { describeMessage, describeProblem, formatMoney } = await installed('cartd-client/ui');

test('money has the decimals of ISO 4217', () => {
  for (const [currency, text] of Object.entries({ EUR: '€12.34', JPY: '¥1,234', KWD: 'KWD\u00a01.234', IQD: 'IQD\u00a01.234', HUF: 'HUF\u00a012.34' })) {
    assert.equal(formatMoney({ amount: 1234, currency }), text);
  }
  assert.deepEqual([formatMoney(euros(-405), 'de'), formatMoney(euros(0)), formatMoney(null)], ['-4,05\u00a0€', '€0.00', '…']);
});

test("a problem's detail is never shown", () => {
  const detail = 'for developers';
  assert.equal(describeProblem({ type: '/problems/new', status: 400, detail }), 'Something went wrong. Try again.');
  for (const problem of [{ detail }, { type: '/problems/overloaded', status: 503, detail }]) assert.match(describeProblem(problem), /^The cart is unavailable/);
});

test('a shortage names its line, at the opening and at the payment', () => {
  const lines = [{ id: 'a', sku: 'MUG', title: '{text} $& mug' }];
  const shortage = { line_item_id: 'a', available: 2 };
  const quote = { messages: [{ code: 'price_changed', severity: 'info' }, { code: 'hold_unavailable', severity: 'error', ...shortage }] };
  const text = '{text} $& mug: Sorry, we have only 2 of those.';
  assert.equal(describeProblem({ type: '/problems/checkout-conflict', cart: { line_items: lines }, quote }), text);
  assert.equal(describeProblem({ type: '/problems/hold-unavailable', ...shortage }, { lines }), text);
});

test("only cartd's own warning about a sales limit reads like a shortage", () => {
  const message = { code: 'sales_limit_exceeded', detail: 'Two per household, please.' };
  for (const fields of [{}, { line_item_id: 'a' }, { discount_code: 'GIFT' }]) assert.equal(describeMessage({ ...message, ...fields }), message.detail);
  assert.equal(describeMessage({ ...message, available: 0 }), 'Sorry, that is sold out.');
  assert.equal(describeMessage({ ...message, available: 2 }), 'Sorry, we have only 2 of those.');
  assert.equal(describeMessage(message, { texts: { sales_limit_exceeded: 'Two each.' } }), 'Two each.');
});

test("a translation also replaces special cases, and the shop's own messages keep their detail", () => {
  const german = { locale: 'de', texts: { price_changed: 'Jetzt {now}.', 'validation-failed': 'Ungültig.', closed: 'Geschlossen.' } };
  assert.equal(describeMessage({ code: 'price_changed', was: euros(100), now: euros(150) }, german), 'Jetzt 1,50\u00a0€.');
  assert.equal(describeProblem({ type: '/problems/validation-failed', errors: [{ pointer: '/email' }] }, german), 'Ungültig.');
  assert.equal(describeMessage({ code: 'closed', detail: 'Closed.' }, german), 'Geschlossen.');
  for (const code of ['closed', 'constructor', 'unavailable', 'line']) assert.equal(describeMessage({ code, detail: 'Closed.' }), 'Closed.');
});
