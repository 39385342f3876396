// Tests how products get into the cart of the custom elements, and what a shopper can do with its lines.
import assert from 'node:assert/strict';
import { checkAccessibility, eventually, inBrowser } from './harness.js';
import { expectText } from './shop.js';
import {
  button, cartOf, desktop, expectCount, expectInView, expectTotal, field, fillDetails, goToBank, node, open, panel, payAtBank, script, smallPhone,
  withDrawer, withInline,
} from './static.js';

const expectLines = (page, lines) => eventually(async () => {
  const { line_items } = await cartOf(page);
  assert.deepEqual(line_items.map(({ quantity, sku, options }) => [quantity, sku, ...Object.values(options)].join(' ')), lines);
});

inBrowser('plus and minus follow the quantity rule', desktop, async (page) => {
  await open(page, '<cartd-add sku="HONEY" quantity="12"></cartd-add><cartd-cart></cartd-cart>');
  for (const [name, total] of [['Add to cart', '€12.00'], ['Increase quantity of Honey', '€18.00'], ['Decrease quantity of Honey', '€12.00']]) {
    await button(page, name).click();
    await expectTotal(page, total);
  }
  await button(page, 'Decrease quantity of Honey').click();
  await expectLines(page, []);
});

const quantity = '<input name="quantity" type="number" required>';
for (const [layout, row] of Object.entries({
  'in a table': (add) => `<table><tr><td>${quantity}<td>${add}</table>`,
  'after their fields': (add) => quantity + add,
  'before their fields': (add) => add + quantity,
})) {
  inBrowser(`buttons ${layout} use only their own and shared fields`, desktop, async (page) => {
    const rows = ['MUG', 'SENCHA'].map((sku) => row(`<cartd-add sku="${sku}"></cartd-add>`));
    await open(page, `<form><input name="options.text" value="Hi">${rows.join('')}</form>`);
    await page.getByRole('spinbutton').last().fill('5');
    await button(page, 'Add to cart').last().click();
    await page.getByRole('spinbutton').last().press('Enter');
    await button(page, 'Add to cart').first().click(); // Its quantity is missing.
    await expectLines(page, ['10 SENCHA Hi']);
  });
}

const mug = '<cartd-add sku="MUG" quiet></cartd-add>';
const three = '<input name="quantity" type="number" value="3">';
const large = '<select name="options.size"><option>M<option selected>L</select>';
const radios = '<input type="radio" name="options.size" value="M"><input type="radio" name="options.size" value="L" checked>';
const hidden = (name, value) => `<input type="hidden" name="${name}" value="${value}">`;
const anyProduct = '<cartd-add quiet></cartd-add>';
const engraving = '<input name="options.text" value="Hi">';

/** Adds with the last button of a form, in which each part has an element of its own. */
const testLastButton = (name, parts, line) => inBrowser(name, desktop, async (page) => {
  await open(page, `<form>${parts.map((part) => `<div>${part}</div>`).join('')}</form>`);
  await button(page, 'Add to cart').last().click();
  await expectLines(page, [line]);
});

for (const [name, [parts, line]] of Object.entries({
  'a select': [[large + three + mug, mug], '3 MUG L'],
  'radio buttons': [[radios + three + mug, mug], '3 MUG L'],
  'a field for the SKU': [[hidden('sku', 'MUG') + three + anyProduct, anyProduct], '3 MUG'],
  'a quantity of its own': [[large + three + mug, hidden('quantity', 2) + mug], '2 MUG L'],
  'a fixed quantity': [[large + three + mug, '<cartd-add sku="MUG" quantity="2" quiet></cartd-add>'], '2 MUG L'],
  'the default quantity': [[large + three + mug, '<cartd-add sku="MUG" quantity="1" quiet></cartd-add>'], '3 MUG L'],
  'another product between': [[large + three + mug, `${engraving}<cartd-add sku="SENCHA"></cartd-add>`, mug], '3 MUG L'],
})) {
  testLastButton(`a second button for a product reads the form, with ${name}`, parts, line);
}

for (const [name, [parts, line]] of Object.entries({
  'the sku attribute': [[`${engraving}${three}<cartd-add sku="SENCHA"></cartd-add>`, mug], '1 MUG'],
  'the options attribute': [[`${three}<cartd-add sku="MUG" options='{"size":"L"}'></cartd-add>`, mug], '1 MUG'],
  'a field for the SKU': [[hidden('sku', 'SENCHA') + engraving + three + anyProduct, hidden('sku', 'MUG') + anyProduct], '1 MUG'],
  'a field for an option': [[hidden('options.size', 'M') + engraving + three + mug, hidden('options.size', 'L') + mug], '1 MUG L'],
  'having an option': [[hidden('options.size', 'M') + three + mug, hidden('options.size', 'L') + three + mug, mug], '1 MUG'],
})) {
  testLastButton(`rows of an order list that differ in ${name} share no fields`, parts, line);
}

inBrowser('a second button checks the required fields, and Enter adds once', desktop, async (page) => {
  await open(page, `<form><div><input name="options.text" required>${three}${mug}</div><div>${mug}</div></form>`);
  await button(page, 'Add to cart').last().click();
  await page.locator('[name="options.text"]:focus').fill('Hi');
  await page.keyboard.press('Enter');
  await expectLines(page, ['3 MUG Hi']);
});

inBrowser('Enter adds with the closer of two buttons for a product', desktop, async (page) => {
  await open(page, `<form><div><cartd-add sku="MUG" quantity="6"></cartd-add></div><div>${engraving}${three}${mug}</div></form>`);
  await page.locator('[name="options.text"]').press('Enter');
  await expectLines(page, ['3 MUG Hi']);
});

for (const [boost, fields, events] of [['true', three, 0], ['true', engraving + three, 0], ['false', three, 1]]) {
  inBrowser(`Enter adds, and submits only a form that htmx does not boost: ${boost} ${fields}`, desktop, async (page) => {
    await open(page, `<div hx-boost="true"><div data-hx-boost="${boost}"><form>${fields}${mug}</form></div></div><cartd-count></cartd-count>`);
    await expectCount(page, 0);
    await page.locator('form').evaluate((form) => {
      globalThis.submits = 0;
      form.addEventListener('submit', () => submits++);
    });
    await page.locator('[name=quantity]').press('Enter');
    await expectCount(page, 3);
    assert.equal(await page.evaluate(() => submits), events);
  });
}

inBrowser('Enter adds, the new line is in view, and a refusal names its product', { ...smallPhone, expected: /\b422\b/ }, async (page) => {
  await open(page, `<form><input name="options.text"><input name="quantity" type="number" value="1"><cartd-add sku="MUG"></cartd-add></form>
    <cartd-add sku="KETTLE" preview-title="Pouring kettle">Kettle</cartd-add><cartd-count></cartd-count><cartd-cart checkout-url="/pay"></cartd-cart>`);
  await expectCount(page, 0);
  for (let n = 1; n <= 5; n++) {
    await page.locator('[name="options.text"]').fill(`No. ${n}`);
    await page.keyboard.press('Enter');
    await expectTotal(page, `€${14 * n}.00`);
    await expectInView(button(page, `Remove Stoneware mug, No. ${n}`));
    await button(page, 'Close').click();
  }
  await button(page, 'Kettle').click();
  await expectText(panel(page).getByRole('alert'), /sold out\. \(Pouring kettle\)/);
  await button(page, 'Close').click();
  await button(page, 'Items in your cart: 5').click();
  await expectText(panel(page).getByRole('alert'), /^$/);
});

inBrowser('the notice of a lost connection goes when it returns', { ...desktop, expected: /ERR_INTERNET_DISCONNECTED/ }, async (page) => {
  await open(page, withInline);
  await button(page, 'Add to cart').click();
  await fillDetails(page, 'offline@shop.example');
  await expectTotal(page, '€18.90');
  await page.context().setOffline(true);
  await button(page, 'Continue to payment').click();
  await expectText(panel(page).getByRole('alert'), /The cart is unavailable/);
  await page.context().setOffline(false);
  await expectText(panel(page).getByRole('alert'), /^$/);
});

inBrowser('a line that is saved for later is not bought', desktop, async (page) => {
  await open(page, `<cartd-add sku="SENCHA">Tea</cartd-add>${withInline.replace('inline', 'inline saved-for-later')}`);
  const url = page.url();
  const save = async () => {
    await button(page, 'Save for later: Sencha, 100 g').click();
    await expectText(page.locator('[part=saved]'), /Sencha/);
    await expectTotal(page, '€14.00');
    await expectCount(page, 1);
    assert.doesNotMatch(await page.locator('[part=saved]').innerText(), /€/, 'no quote keeps the price of a saved line current');
  };
  await button(page, 'Add to cart').click();
  await button(page, 'Tea').click();
  await save();
  await button(page, 'Remove Sencha, 100 g').click();
  await button(page, 'Tea').click();
  await expectTotal(page, '€23.50');
  await save();
  await button(page, 'Tea').click();
  await expectTotal(page, '€23.50');
  await save();
  await button(page, 'Increase quantity of Sencha, 100 g').click();
  await eventually(async () => assert.equal(await field(page, 'Quantity of Sencha, 100 g').inputValue(), '2'));
  await checkAccessibility(page, 'elements-saved');
  await fillDetails(page, 'later@shop.example');
  await expectTotal(page, '€18.90');
  await goToBank(page, '€18.90');
  await payAtBank(page);

  await page.goto(url);
  await expectText(panel(page), /Your cart is empty\. Saved for later Sencha/);
  await button(page, 'Move to cart: Sencha, 100 g').click();
  await expectCount(page, 2);
});

inBrowser('an add clears the saved mark only on a page that has opted in', desktop, async (page) => {
  await open(page, withInline);
  await page.locator('cartd-add').evaluate(async ({ model }) => (await model.opened).add({ sku: 'MUG', metadata: { saved_for_later: 'true' } }));
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€28.00');

  await open(page, '<cartd-add sku="MUG">Add to cart</cartd-add><cartd-count saved-for-later></cartd-count>');
  assert.equal((await cartOf(page)).line_items[0].metadata.saved_for_later, 'true');
  await button(page, 'Add to cart').click();
  await expectCount(page, 2);
});

/** Lets `change` edit each quote, given the cart. */
const editQuotes = (page, change) => page.route('**/quote', async (route) => {
  const response = await route.fetch();
  const json = await response.json();
  change(json.quote, json);
  await route.fulfill({ response, json });
});

/** Replaces each text with an element, as page translators do, and marks it with «». */
const translate = (page) => page.evaluate(() => {
  const walk = (node) => {
    if (node.matches?.('[translate=no], font')) return;
    if (node instanceof Text && node.data.trim()) node.replaceWith(Object.assign(document.createElement('font'), { textContent: `«${node.data}»` }));
    else for (const child of [...(node.shadowRoot?.childNodes ?? []), ...node.childNodes]) walk(child);
  };
  walk(document.body);
});

inBrowser('a translated page keeps its amounts, counts and messages current', desktop, async (page) => {
  await editQuotes(page, (quote, cart) => quote.messages.push({ code: 'points', severity: 'info', detail: `You earn ${cart.total_quantity} points.` }));
  await open(page, withInline);
  await button(page, 'Add to cart').click();
  for (const units of [1, 2, 3]) {
    const amount = `€${14 * units}.00`;
    if (units > 1) await button(page, 'Increase quantity of Stoneware mug').click();
    await expectTotal(page, amount);
    await expectCount(page, units);
    await translate(page);
    await expectText(page.locator('[part=badge]'), new RegExp(`^${units}$`));
    await expectText(page.locator('[part=price]'), new RegExp(`^${amount}$`));
    await expectText(page.locator('[part=footer]'), new RegExp(`«You earn ${units} points.» ${units} × «Stoneware mug» ${amount} «Subtotal» ${amount}`));
  }
  await page.unrouteAll({ behavior: 'wait' });
});

inBrowser('each refused product is named with its reason', { ...smallPhone, expected: /\b422\b/ }, async (page) => {
  await open(page, `<cartd-add sku="KETTLE" preview-title="Pouring kettle" quiet>Kettle</cartd-add>${withDrawer}`);
  await button(page, 'Kettle').click();
  await page.getByText('sold out').waitFor();
  await page.evaluate(async (node) => {
    const cart = await (await import(`${node}/cartd.js`)).cart;
    await Promise.allSettled(['OLD-1', 'HONEY', 'SENCHA', 'OLD-2'].map((sku) => cart.add({ sku })));
  }, node);
  await button(page, 'Add to cart').click();
  await expectTotal(page, '€23.50');
  assert.deepEqual(await panel(page).locator('[part~=error]').allInnerTexts(), [
    'Sorry, that is sold out. (Pouring kettle)', 'Sorry, that is not for sale. (OLD-1)', 'The minimum quantity is 12. (HONEY)', 'Sorry, that is not for sale. (OLD-2)',
  ]);
  await checkAccessibility(page, 'elements-refusals');
  await button(page, 'Remove Sencha, 100 g').click();
  await expectText(panel(page).getByRole('alert'), /^$/);
});

inBrowser('a minimum order is shown before the form, and a missing address only with it', smallPhone, async (page) => {
  await editQuotes(page, (quote) => quote.messages.push({ code: 'minimum_order', severity: 'error', detail: 'The minimum order is €20.' }));
  const minimum = page.locator('[part~=error]', { hasText: 'The minimum order' });
  await open(page, withDrawer);
  await button(page, 'Add to cart').click();
  await expectInView(minimum);
  assert.doesNotMatch(await panel(page).innerText(), /Enter your details/);
  await button(page, 'Check out').click();
  await expectText(panel(page), /The minimum order is €20\. Your details .* Enter your details/);
  await expectInView(minimum);
  await checkAccessibility(page, 'elements-minimum');
  await page.unrouteAll({ behavior: 'wait' });
});

inBrowser('equal adjustments share a row, and "sold out" looks like an error', desktop, async (page) => {
  await editQuotes(page, (quote, { line_items: [{ id: line_item_id }] }) => {
    const row = (type, label, amount, included) => ({ type, label, amount: { amount, currency: 'EUR' }, included });
    quote.adjustments = [
      row('tax', 'TVA', 100, true), row('tax', 'TVA', 30), row('fee', 'TVA', 1), row('tax', 'TVA', 200, true), row('tax', 'TVA', 40, false), row('shipping', 'Livraison', 0),
    ];
    quote.messages = [
      { code: 'sales_limit_exceeded', severity: 'warning', detail: '', available: 0, line_item_id },
      { code: 'closed', severity: 'error', detail: 'Fermé.' },
      { code: 'ships_late', severity: 'info', detail: 'Lundi.' },
    ];
  });
  await open(page, withInline, { head: script.replace('data-', 'data-language="fr" data-') });
  await button(page, 'Add to cart').click();
  await expectText(page.locator('[part=sums]'), /14,00 € [^€]*TVA[^€]* 3,00 € TVA 0,70 € TVA 0,01 € Livraison Sans frais Total/);
  const colorOf = (severity) => page.locator(`[part~=${severity}]`).evaluate((message) => getComputedStyle(message).color);
  assert.equal(await colorOf('warning'), await colorOf('error'));
  assert.notEqual(await colorOf('warning'), await colorOf('info'));
  await page.unrouteAll({ behavior: 'wait' });
});

inBrowser('a removal is announced', desktop, async (page) => {
  await open(page, `<cartd-add sku="SENCHA" quiet>Tea</cartd-add>${withDrawer}`);
  await button(page, 'Tea').click();
  await button(page, 'Add to cart').click();
  await field(page, 'Discount code').fill('WELCOME10');
  await button(page, 'Apply').click();
  // A screen reader announces only the changes of a region that was already there.
  const region = await page.locator('[part=header] [aria-live]').elementHandle();
  for (const [action, name] of [['Remove', 'WELCOME10'], ['Decrease quantity of', 'Sencha, 100 g'], ['Remove', 'Stoneware mug']]) {
    await button(page, `${action} ${name}`).click();
    await eventually(async () => assert.equal(await region.textContent(), `${name} was removed.`));
  }
});

inBrowser('an add that was shown survives leaving the page on a busy machine', desktop, async (page) => {
  await open(page, mug + '<cartd-count></cartd-count>');
  await cartOf(page);
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('Emulation.setCPUThrottlingRate', { rate: 4 });
  await page.evaluate(async () => {
    const [add, count] = Array.from(document.querySelectorAll('cartd-add, cartd-count'), (element) => element.shadowRoot);
    const observer = new MutationObserver(() => {
      const isShown = add.querySelector('[data-added]') || !count.querySelector('[data-empty]');
      if (!isShown) return;

      observer.disconnect(); // A second navigation would abort the first.
      location.assign('/cart.html');
    });
    for (const root of [add, count]) observer.observe(root, { subtree: true, attributes: true });

    // A transaction keeps the client's write waiting for a while.
    const { target } = await new Promise((resolve) => (indexedDB.open('keyval-store').onsuccess = resolve));
    const store = target.result.transaction('keyval', 'readwrite').objectStore('keyval');
    const end = performance.now() + 600;
    const hold = () => performance.now() < end && (store.get('').onsuccess = hold);
    hold();
    add.querySelector('button').click();
  });
  await page.waitForURL('/cart.html');
  await expectCount(page, 1);
});
