// Changes a product while the shop runs: npm run product -- MUG --price 1600 --stock 3
import { parseArgs } from 'node:util';
import { db } from '../lib/db.js';

const { values, positionals } = parseArgs({ allowPositionals: true, options: { price: { type: 'string' }, stock: { type: 'string' } } });
if (positionals.length !== 1 || !Object.values(values).every((value) => /^\d{1,9}$/.test(value))) {
  console.error('usage: npm run product -- SKU [--price CENTS] [--stock UNITS]');
  process.exit(2);
}
const [product] = db()
  .prepare('UPDATE products SET price = coalesce(?, price), stock = coalesce(?, stock) WHERE sku = ? RETURNING sku, price, stock, booked')
  .all(values.price ?? null, values.stock ?? null, positionals[0]);
// A row has no prototype, which console.log would mention.
console.log(product ? { ...product } : `There is no product ${positionals[0]}.`);
process.exitCode = product ? 0 : 1;
