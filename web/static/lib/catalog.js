// @ts-check
// The products that the pages offer. A cart identifies a product by its SKU and options. internal/sampleshop has the
// same titles, prices and stock, and a test compares them.
import { html } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { sampleShop } from './api.js';
import { pictures } from './pictures.js';

/** @import { VNode } from '../vendor/preact.js' */

/**
 * @typedef {object} Product
 * @property {string} sku
 * @property {string} title
 * @property {number} price in cents
 * @property {number} [regular] the sample shop's price after its sale has ended
 * @property {number} [stock] the sample shop's stock, if it is limited
 * @property {boolean} [limited] whether the sample shop sets a sales limit
 * @property {(colour: string) => VNode} draw
 * @property {string} colour the picture's color if the shopper has not chosen one
 * @property {Record<string, string[]>} options the values of each option, with the default first
 */

export const shop = 'Merge & Sons';
export const currency = 'EUR';

/** Maps each value of the `colour` option to a CSS color. */
const colours = /** @type {const} */ ({
  red: '#d9624d',
  yellow: '#efb54d',
  green: '#5b9a73',
  blue: '#4b87b3',
  sand: '#e3c79b',
  rose: '#eeaaa0',
});
const { red, yellow, green, blue, sand, rose } = colours;

/** @type {Product[]} */
const listed = [
  { sku: 'TEE', title: 'Cotton tee', price: 2500, draw: pictures.tee, colour: red, options: { size: ['M', 'S', 'L', 'XL'], colour: ['red', 'blue', 'green', 'sand'] } },
  { sku: 'MUG', title: 'Enamel mug', price: 1400, draw: pictures.mug, colour: blue, options: { colour: ['blue', 'red', 'yellow'] } },
  { sku: 'PLANT', title: 'Rubber plant', price: 2900, regular: 3500, draw: pictures.plant, colour: red, options: {} },
  { sku: 'BACKPACK', title: 'Day pack', price: 7900, stock: 3, draw: pictures.backpack, colour: yellow, options: { colour: ['yellow', 'green', 'blue'] } },
  { sku: 'HEADPHONES', title: 'Headphones', price: 12900, draw: pictures.headphones, colour: green, options: {} },
  { sku: 'TEAPOT', title: 'Teapot', price: 3800, draw: pictures.teapot, colour: rose, options: {} },
  { sku: 'SNEAKERS', title: 'Canvas sneakers', price: 6900, draw: pictures.sneakers, colour: blue, options: { size: ['42', '38', '39', '40', '41', '43', '44'], colour: ['blue', 'red', 'green'] } },
  { sku: 'CLOCK', title: 'Alarm clock', price: 3200, draw: pictures.clock, colour: red, options: {} },
  { sku: 'BEANIE', title: 'Wool beanie', price: 2200, draw: pictures.beanie, colour: green, options: { colour: ['green', 'yellow', 'red', 'blue'] } },
  { sku: 'LAMP', title: 'Desk lamp', price: 5400, draw: pictures.lamp, colour: blue, options: {} },
  { sku: 'COFFEE', title: 'Coffee, 500 g', price: 1150, draw: pictures.coffee, colour: red, options: { grind: ['whole beans', 'filter', 'espresso'] } },
  { sku: 'CAMERA', title: 'Film camera', price: 18900, draw: pictures.camera, colour: sand, options: {} },
  { sku: 'UMBRELLA', title: 'Umbrella', price: 2700, draw: pictures.umbrella, colour: yellow, options: {} },
  { sku: 'ARMCHAIR', title: 'Armchair', price: 34900, draw: pictures.armchair, colour: green, options: { colour: ['green', 'rose', 'blue', 'sand'] } },
  { sku: 'MOKA', title: 'Moka pot', price: 3400, draw: pictures.moka, colour: red, options: { cups: ['3', '6'] } },
  { sku: 'NOTEBOOK', title: 'Notebook', price: 950, draw: pictures.notebook, colour: blue, options: { paper: ['dotted', 'lined', 'plain'] } },
  { sku: 'CACTUS', title: 'Cactus', price: 1200, draw: pictures.cactus, colour: yellow, options: {} },
  { sku: 'SOCKS', title: 'Wool socks', price: 1300, draw: pictures.socks, colour: red, options: { size: ['39–42', '35–38', '43–46'] } },
  { sku: 'RADIO', title: 'Kitchen radio', price: 8900, draw: pictures.radio, colour: rose, options: {} },
  { sku: 'BOTTLE', title: 'Steel bottle', price: 2600, draw: pictures.bottle, colour: green, options: { colour: ['green', 'blue', 'red'] } },
  { sku: 'CANDLE', title: 'Candle', price: 1600, draw: pictures.candle, colour: sand, options: {} },
  { sku: 'SUNGLASSES', title: 'Sunglasses', price: 5900, draw: pictures.sunglasses, colour: red, options: {} },
  { sku: 'HONEY', title: 'Honey, 250 g', price: 790, draw: pictures.honey, colour: blue, options: {} },
  { sku: 'PENCILS', title: 'Three pencils', price: 450, draw: pictures.pencils, colour: red, options: {} },
  { sku: 'PRINT', title: 'Signed print', price: 4900, limited: true, draw: pictures.print, colour: blue, options: {} },
];

/** The prefix that sends a SKU to the sample shop. */
export const prefix = 'SAMPLE-';

/** @type {Product[]} */
export const products = listed.map((product) => (sampleShop ? { ...product, sku: prefix + product.sku } : { ...product, regular: undefined, stock: undefined, limited: undefined }));

const bySKU = new Map(listed.map(({ sku }, i) => [sku, products[i]]));

/** Returns the product with a SKU, with or without the sample shop's prefix, or undefined if the page has none. */
export const productOf = (/** @type {string} */ sku) => bySKU.get(sku.startsWith(prefix) ? sku.slice(prefix.length) : sku);

/** Whether the sample shop's sale is on. Only the demo can end it. */
export const sale = signal(true);

/** Returns the price at which the page offers a product. */
export const priceOf = (/** @type {Product} */ { price, regular = price }) => ({ amount: sale.value ? price : regular, currency });

/**
 * Returns a product's picture, a square that fills its container's width. It is hidden from screen readers, because it
 * only repeats the title.
 * @param {Product} product
 * @param {Record<string, string>} [options] the chosen options
 * @returns {VNode}
 */
export function picture(product, options = {}) {
  const colour = colours[/** @type {keyof typeof colours} */ (options.colour)] ?? product.colour;
  const tile = `light-dark(color-mix(in oklab, ${colour} 14%, #f7f4ee), color-mix(in oklab, ${colour} 14%, #303a44))`;
  return html`
    <svg class="picture" viewBox="0 0 96 96" aria-hidden="true">
      <rect width="96" height="96" fill=${tile} />
      ${product.draw(colour)}
    </svg>`;
}
