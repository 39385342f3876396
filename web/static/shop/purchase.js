// @ts-check
// Groups concurrent presses of "Buy" into one purchase, and shows its receipt.
import { useEffect } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { batch, computed, signal } from '../vendor/signals.js';
import { inWords } from '../cart/lines.js';
import { Receipt } from '../cart/receipt.js';
import { charged } from '../cart/till.js';
import { counted } from '../lib/format.js';
import { pause } from '../lib/wait.js';

/** @import { Column } from './column.js' */

/** The simulated payment time in ms, long enough to press "Buy" elsewhere or add a product. */
const payment = 1500;

/** Stands in for a payment provider that accepts every card. */
export const charge = () => pause(payment).then(() => true);

export class Purchase {
  /** Each press, with the total that its button showed. */
  presses = signal(/** @type {{ column: Column, total: string }[]} */ ([]));
  #columns = computed(() => [...new Set(this.presses.value.map(({ column }) => column))]);
  paying = computed(() => this.#columns.value.some(({ till }) => till.busy.value));
  /** The orders that the presses placed. */
  sales = computed(() => this.#columns.value.flatMap((column) => {
    const outcome = column.till.outcome.value;
    return outcome?.is === 'ordered' ? [{ column, order: outcome.order }] : [];
  }));

  /**
   * Buys a column's cart. This starts a new purchase, unless a payment is in progress, the column cannot reach the
   * ledger, or a cut link leaves it with the cart that was bought.
   */
  press(/** @type {Column} */ column) {
    const { till, replica } = column;
    if (till.busy.value || !replica.lines.value?.length || !replica.quote.value) return;
    const showsBoughtCart = column.cut.value && replica.total.value === this.presses.value[0]?.total;
    const late = showsBoughtCart || (column.cut.value === 'alone' && this.sales.value.length > 0);
    if (till.outcome.value?.is === 'ordered' || !(this.paying.value || late)) this.close();
    this.presses.value = [...this.presses.value, { column, total: replica.total.value }];
    void till.open((checkout) => till.pay(checkout, charge));
  }

  close() {
    batch(() => {
      for (const { till } of this.#columns.value) till.outcome.value = null;
      this.presses.value = [];
    });
  }
}

export function PurchaseReceipt(/** @type {{ purchase: Purchase }} */ { purchase }) {
  const [presses, sales] = [purchase.presses.value, purchase.sales.value];
  useEffect(() => void (sales.length > 0 && scrollTo(0, 0)), [sales.length]);
  if (sales.length === 0) return null;
  const left = sales[0].column.replica.lines.value ?? [];
  return html`
    <${Receipt} title="What became of the purchase" close=${() => purchase.close()}>
      <ul class="figures">
        <li><b>${presses.length}</b> ${presses.length === 1 ? 'press' : 'presses'}</li>
        <li><b>${sales.length}</b> ${sales.length === 1 ? 'order' : 'orders'}</li>
        ${sales.map(({ column, order }) => {
          const [seen, sold] = [presses.findLast((press) => press.column === column)?.total, charged(order)];
          return html`<li><b>${sold}</b> ${seen === sold ? 'seen, and charged' : `charged; the button said ${seen}`}</li>`;
        })}
        ${left.length > 0 && html`<li><b>${left.length === 1 ? inWords(left) : counted(left.length, 'product')}</b> not in the order, and still in the cart</li>`}
      </ul>
    <//>`;
}
