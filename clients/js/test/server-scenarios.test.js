// Runs the payment scenarios that the Go helper runs too. api/shop/scenarios_test.go describes their format.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { Bank, declineMessage, verifyURL } from './bank.js';
import { Cartd, until } from './harness.js';
import { sdk } from './server-harness.js';

/** @typedef {Record<string, any>} Entry A scenario, or one of its steps. */

/** @type {Entry[]} */
const scenarios = JSON.parse(readFileSync(new URL('../../../api/shop/testdata/payments.json', import.meta.url), 'utf8'));

const [apiKey, keyHash] = execFileSync(process.env.CARTD, ['apikey', '--scope', 'storefront'], { encoding: 'utf8', stdio: 'pipe' }).split('\n');
const keysFile = `${process.env.CARTD}-scenarios.keys`;
writeFileSync(keysFile, keyHash);
const [ordinary, expiring] = await Promise.all(['1h', '5s'].map((ttl) => new Cartd().start(`--api-keys-file=${keysFile}`, `--checkout-ttl=${ttl}`)));
after(() => Promise.all([ordinary.kill(), expiring.kill()]));

const singleUseCode = 'ONCE';

/** The state of a scenario. */
class Run {
  #scenario;
  #node;
  #bank = new Bank();
  #carts;
  /** The ids of the checkouts, by name. @type {Record<string, string>} */
  #ids = {};
  /** The id of each checkout's line, by the checkout's id. @type {Record<string, string>} */
  #lineIds = {};
  /** Runs share a ledger, so each needs its own key. */
  #holdKey = randomUUID();
  /** The time that `wait` steps have skipped, in ms. */
  #waited = 0;
  /** The attempts that `manage` steps have marked, each as its checkout's id and its number. */
  #managed = new Set();

  /**
   * @param {Entry} scenario
   * @param {Cartd} node
   */
  constructor(scenario, node) {
    this.#scenario = scenario;
    this.#node = node;
    this.#carts = sdk.createCartHandler({
      url: node.url,
      apiKey,
      currency: 'EUR',
      writeTimeout: 20_000, // Other tests may be loading the machine.
      orderId: ({ id }) => `order-${id}`,
      onError() {},
      fetch: (url, init) => this.#fetch(url, init),
    });
  }

  async run() {
    await this.#openCheckouts('first', 'second');
    if (this.#scenario.hold) await this.#openCheckouts('rival');
    for (const [i, step] of this.#scenario.steps.entries()) {
      const id = this.#ids[step.checkout ?? 'first'];
      const actual = { step: i + 1, results: await this.#perform(step, id) };
      const expected = { step: i + 1, results: step.want && Array(step.times ?? 1).fill(this.#expected(step, id)) };
      if (step.payments) {
        actual.payments = this.#bank.statuses;
        expected.payments = step.payments;
      }
      if (step.attempt) {
        actual.attempt = (await this.#read(id)).payment?.state ?? 'none';
        expected.attempt = step.attempt;
      }
      assert.deepEqual(actual, expected);
    }
    await this.#checkEnd();
  }

  /** Creates a cart, and opens a checkout for each name. Before each, it adds a mug. */
  async #openCheckouts(/** @type {string[]} */ ...names) {
    const { price = 1400 } = this.#scenario;
    const unit_price = price === null ? undefined : { amount: price, currency: 'EUR' };
    const cart = await this.#send('POST', '/carts', { currency: 'EUR' });
    for (const name of names) {
      const added = await this.#send('POST', `/carts/${cart.body.id}/line-items`, { sku: 'MUG', unit_price });
      const [mugs] = added.body.line_items;
      const opened = await this.#send('POST', `/carts/${cart.body.id}/checkout`, { holds: this.#holds(mugs) }, { 'Cart-Context': added.context });
      this.#ids[name] = opened.body.id;
      this.#lineIds[opened.body.id] = mugs.id;
    }
  }

  /** Returns the holds of a checkout for `mugs`, if the scenario has any. */
  #holds(/** @type {{ id: string, quantity: number }} */ mugs) {
    switch (this.#scenario.hold) {
      case 'line':
        return [{ key: this.#holdKey, quantity: mugs.quantity, limit: 2, line_item_id: mugs.id }];
      case 'code':
        return [{ key: this.#holdKey, quantity: 1, limit: 1, discount_code: singleUseCode }];
    }
  }

  /** Performs a step, and returns the results of the helper's calls, if any. */
  async #perform(/** @type {Entry} */ step, /** @type {string} */ id) {
    switch (step.do) {
      case 'change':
        this.#bank.payments[step.payment - 1].status = step.to;
        break;
      case 'post':
        await this.#send('POST', `/checkouts/${id}${step.path}`, step.body);
        break;
      case 'manage':
        this.#managed.add(`${id} ${(await this.#read(id)).payment.attempt}`);
        break;
      case 'wait':
        this.#waited += 60_000;
        break;
      case 'expire':
        await setTimeout(Date.parse((await this.#read(id)).expires_at) - Date.now());
        await until(async () => (await this.#read(id)).state === 'expired');
        break;
      default:
        return Promise.all(Array.from({ length: step.times ?? 1 }, () => this.#call(step, id).then(summarize, () => ({ status: 'error' }))));
    }
  }

  #call(/** @type {Entry} */ step, /** @type {string} */ id) {
    const provider = 'price' in this.#scenario ? {} : this.#bank.card(step.card, step.provider);
    if (this.#scenario.withoutCapture) delete provider.capture;
    if (step.beforeConfirm) {
      const { confirm } = provider;
      provider.confirm = async (payment) => {
        await this.#perform(step.beforeConfirm, id);
        return confirm(payment);
      };
    }
    switch (step.do) {
      case 'pay':
        return this.#carts.pay(id, provider);
      case 'resume':
        return this.#carts.resumePayment(id, provider);
      case 'cancel':
        return this.#carts.cancelPayment(id, provider);
      case 'webhook':
        return this.#carts.resumePayment(id, provider, this.#bank.payments[step.payment - 1]);
    }
    throw new Error(`unknown step ${step.do}`);
  }

  #expected(/** @type {Entry} */ step, /** @type {string} */ id) {
    const { want: status, orderId, waitsFor, soldBy, refunded = false, available, paymentsPending = false } = step;
    const subject = this.#scenario.hold === 'line' ? { line_item_id: this.#lineIds[id] } : { discount_code: singleUseCode };
    const details = {
      completed: { checkoutId: id, orderId: orderId ?? `order-${id}` },
      processing: { checkoutId: this.#ids[waitsFor] ?? id },
      'action-required': { url: verifyURL },
      declined: { message: declineMessage },
      closed: { soldBy: this.#ids[soldBy], refunded },
      unavailable: shortageOf({ ...subject, available, payments_pending: paymentsPending }),
    };
    return { status, ...details[status] };
  }

  /**
   * Requires that no attempt is pending, and that the shop has received the total of the checkout that it sold, through the
   * payment that the checkout names.
   */
  async #checkEnd() {
    assert.deepEqual(this.#bank.statuses, this.#scenario.payments ?? []);
    const totals = [];
    for (const [name, id] of Object.entries(this.#ids)) {
      const { state, total, payment } = await this.#read(id);
      assert.equal(state === 'completed', name === this.#scenario.sold, `the ${name} checkout is ${state}`);
      assert.notEqual(payment?.state, 'pending');
      if (state !== 'completed' || total.amount === 0) continue;
      totals.push(total.amount);
      assert.equal(payment.reference, this.#bank.payments[this.#bank.statuses.indexOf('paid')].reference);
    }
    assert.deepEqual(this.#bank.kept, totals);
  }

  /** Sends the helper's request. The node's clock cannot be set, so attempts are dated back by the time waited. */
  async #fetch(/** @type {string} */ url, /** @type {RequestInit} */ init) {
    const response = await fetch(url, init);
    const dateBack = (key, value) => (key === 'started_at' && value ? new Date(Date.parse(value) - this.#waited) : value);
    const body = JSON.parse(await response.text(), dateBack);
    const [, id] = /checkouts\/([\w-]+)/.exec(url);
    for (const attempt of [body, body.payment, ...(body.other_payments ?? [])]) {
      if (!body.type && this.#managed.has(`${id} ${attempt?.attempt}`)) attempt.managed = true;
    }
    return Response.json(body, { status: response.status });
  }

  async #read(/** @type {string} */ id) {
    return (await this.#send('GET', `/checkouts/${id}`)).body;
  }

  /** Sends a request with the shop's rights, which must succeed. */
  async #send(/** @type {string} */ method, /** @type {string} */ path, /** @type {object=} */ body, /** @type {object=} */ more) {
    const headers = { Authorization: `Bearer ${apiKey}`, 'Content-Type': 'application/json', ...more };
    const response = await fetch(`${this.#node.url}/v1${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, text);
    return { body: JSON.parse(text), context: response.headers.get('Cart-Context') };
  }
}

/** Returns the part of a problem that describes a hold that does not fit. */
function shortageOf(/** @type {Record<string, any>} */ { line_item_id, discount_code, available, payments_pending }) {
  return { line_item_id, discount_code, available, payments_pending };
}

/** Returns a result in a form that can be compared. */
function summarize(/** @type {Record<string, any>} */ result) {
  const { status, checkout } = result;
  if (status === 'completed') return { status, checkoutId: checkout.id, orderId: checkout.order_id };
  if (status === 'unavailable') return { status, ...shortageOf(result.problem) };
  return status === 'unknown' ? { status } : result;
}

/** Declares the tests for some scenarios. */
function declare(/** @type {Entry[]} */ some, /** @type {Cartd} */ node) {
  for (const scenario of some) test(scenario.name, () => new Run(scenario, node).run());
}

const expires = (/** @type {Entry} */ scenario) => scenario.steps.some((step) => step.do === 'expire');

describe('payments', () => declare(scenarios.filter((scenario) => !expires(scenario)), ordinary));
describe('payments that outlast their checkout', { concurrency: true }, () => declare(scenarios.filter(expires), expiring));
