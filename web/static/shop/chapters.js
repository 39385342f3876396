// @ts-check
// The guide's chapters on merging changes and on charging the right total. The one between them is in experiment.js. The
// current step is derived from the shop's state, so the visitor can also perform any step by hand.
import { productOf, sale } from '../lib/catalog.js';
import { backEndDown, changeShop, cutOff, heal } from '../lib/demo.js';
import { capital } from '../lib/format.js';
import { until } from '../lib/wait.js';

/** @import { ComponentChildren } from '../vendor/preact.js' */
/** @import { Product } from '../lib/catalog.js' */
/** @import { Column } from './column.js' */
/** @import { Columns } from './columns.js' */

/**
 * @typedef {object} Step
 * @property {ComponentChildren} words
 * @property {ComponentChildren} [detail] shown below the words
 * @property {string} button
 * @property {() => unknown} act
 * @property {Column} [column] the region that the step names, which a phone switches to
 * @property {string} [look] a selector for the part of that column to scroll into view
 *
 * @typedef {object} Chapter
 * @property {string} title
 * @property {Step[]} steps
 * @property {(before: number) => number} progress returns the index of the current step, or -1 if the chapter does not
 *   apply to the shop's state
 * @property {() => () => void} [follow] runs while the chapter is shown, and returns a function that stops it
 */

/** How long to wait for a step to take effect before handling the next click, in ms. */
export const stepTimeout = 10_000;

const [mug, plant] = /** @type {Product[]} */ (['MUG', 'PLANT'].map(productOf));

const lineIn = (/** @type {Column} */ { replica }, /** @type {Product} */ product) => replica.lines.value?.find(({ sku }) => sku === product.sku);

/**
 * Returns the chapter that cuts a region off and merges concurrent changes.
 * @param {Columns} columns
 * @param {() => void} next starts the next chapter
 * @returns {Chapter}
 */
export function merging({ all: [here, there], receipt, history, purchase }, next) {
  const [a, b] = [here.region.place, there.region.place];
  const change = (/** @type {Column} */ column, /** @type {'set' | 'step'} */ how, /** @type {number} */ n) => {
    const line = lineIn(column, mug);
    if (line) column.replica[how](line, n);
  };
  const steps = [
    { words: 'What happens to a cart when the network breaks? See for yourself.', button: `Cut ${a} off`, column: here, act: () => cutOff(here.region.name) },
    { words: `${capital(a)} is on its own now, and its shop still accepts changes.`, button: `Remove the mug in ${a}`, column: here, act: () => change(here, 'set', 0) },
    { words: `${capital(b)} has not received that change, and still shows the mug.`, button: `Add a mug in ${b}`, column: there, act: () => change(there, 'step', 1) },
    { words: 'Removed on one side, added on the other. What should the cart hold?', button: `Connect ${a} again`, column: here, act: heal },
    { words: 'The regions agree again. The receipt shows how the changes merged.', button: 'Next: kill a node', act: next },
  ];
  const progress = (/** @type {number} */ before) => {
    if (receipt.value || before === 4) return 4;
    if (purchase.sales.value.length > 0 || !here.replica.lines.value || !here.paired.value || there.down.value) return -1;
    if (here.cut.value !== 'alone' && before === 3) return 3;
    const line = lineIn(there, mug);
    if (!line) return -1;
    if (here.cut.value !== 'alone') return 0;
    const changed = (/** @type {Column} */ by, /** @type {Column} */ unaware) =>
      history.value?.events.some(({ line_item_id, region, seen }) => line_item_id === line.id && region === by.region.name && !(unaware.region.name in seen));
    return lineIn(here, mug) || !changed(here, there) ? 1 : changed(there, here) ? 3 : 2;
  };
  return { title: 'The first minute', steps, progress };
}

/** Restores what the chapter on selling starts from: connected regions, and a cart with a plant at its sale price. */
export async function prepareSelling(/** @type {Columns} */ { all, receipt, purchase }) {
  receipt.value = null;
  purchase.close();
  await Promise.all([heal(), changeShop({ sale: true, down: false })]);
  await until(() => all[0].hasCart.value, stepTimeout);
  if (!lineIn(all[0], plant)) all[0].add(plant);
  for (const { replica } of all) replica.requote();
}

/**
 * Returns the chapter that ends the sale and takes the shop's back end down.
 * @param {Columns} columns
 * @param {() => void} leave ends the guide
 * @returns {Chapter}
 */
export function selling({ all: [here, there = here], purchase }, leave) {
  const [a, b] = [here.region.place, there.region.place];
  const buy = async (/** @type {Column} */ column) => {
    await until(() => !column.replica.quoting.value, stepTimeout);
    purchase.press(column);
  };
  const outcomeIs = (/** @type {string} */ is) => [here, there].some(({ till }) => till.outcome.value?.is === is);
  const mugs = () => lineIn(here, mug)?.quantity ?? 0;
  let mugsBefore = 0;

  /** @type {(Step & { done: () => unknown })[]} */
  const steps = [
    {
      words: 'Prices change while carts sit idle. The rubber plant in this cart is on sale.', button: 'End the sale', column: here, look: '.foot',
      act: () => changeShop({ sale: false }), done: () => !sale.value,
    }, {
      words: 'The sale is over, but the cart still shows the old total. Which one gets charged?', button: `Buy in ${a}`, column: here, look: '.foot',
      act: () => buy(here), done: () => lineIn(here, plant)?.price?.amount !== plant.price && !here.till.busy.value,
    }, {
      words: 'Neither: the shopper sees the new total first. And if the shop’s back end fails?', button: 'Take the back end down', column: here,
      act: () => changeShop({ down: true }), done: () => backEndDown.value,
    }, {
      words: 'Nothing can compute discounts, shipping or tax now. Does the cart still work?', button: `Add a mug in ${b}`, column: there, look: '.foot',
      act: () => there.add(mug), done: () => mugs() > mugsBefore,
    }, {
      words: 'The mug is in the cart everywhere. Only the total is missing.', button: `Buy in ${b}`, column: there, look: '.foot',
      act: () => buy(there), done: () => outcomeIs('unpriced') || !backEndDown.value,
    }, {
      words: 'No checkout opens without a total, so nobody pays a wrong one.', button: 'Restart the back end', column: there,
      act: () => changeShop({ down: false }), done: () => !backEndDown.value && there.replica.total.value,
    }, {
      words: 'The total is back.', button: `Buy in ${b}`, column: there, look: '.foot',
      act: () => buy(there), done: () => outcomeIs('ordered'),
    }, {
      words: 'The shopper was charged exactly the amount on the button.', button: 'Done', column: there,
      act: leave, done: () => false,
    },
  ];
  const progress = (/** @type {number} */ before) => {
    if (outcomeIs('ordered')) return steps.length - 1;
    let step = Math.max(before, 0);
    if (before < 3) mugsBefore = mugs();
    while (steps[step].done()) step++;
    return step;
  };
  return { title: 'Prices and totals', steps, progress };
}
