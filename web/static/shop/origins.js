// @ts-check
// The receipt for a login. It shows which device each unit came from, according to the node that handled the login.
import { useEffect, useMemo } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { Entries, Entry, Receipt } from '../cart/receipt.js';
import { lineOf } from '../cart/replica.js';
import { read } from '../lib/api.js';
import { capital, counted, listed } from '../lib/format.js';
import { coalesced } from '../lib/wait.js';

/** @import { Line } from '../cart/replica.js' */
/** @import { components } from '../vendor/cartd-client.js' */
/** @import { Customer, Device } from './customer.js' */

/** @typedef {components['schemas']['Explanation']} Explanation */

/** Describes where a line's units came from. `older` counts the remaining units from other devices. */
function originOf(/** @type {Line} */ line, /** @type {Explanation} */ { line_items }, /** @type {Device} */ device, /** @type {Device[]} */ all) {
  const entries = line_items.find(({ id }) => id === line.id)?.entries.filter(({ counts }) => counts) ?? [];
  const from = (/** @type {string | null} */ cart) => entries.reduce((sum, entry) => sum + (entry.from_cart === cart ? entry.quantity : 0), 0);
  const own = from(device.guest.id);
  const others = all.filter((other) => other !== device).map(({ name, guest }) => ({ name, units: from(guest.id) })).filter(({ units }) => units > 0);
  const aside = Math.min(device.aside.of(line), entries.reduce((sum, entry) => sum - Math.min(0, entry.from_cart ? 0 : entry.quantity), 0));
  const since = from(null) + aside;
  const came = listed([own > 0 && `${own} from this ${device.name}`, ...others.map(({ name, units }) => `${units} from the ${name}`), since > 0 && `${since} chosen while logged in`]);
  const went = listed([since < 0 && `${-since} taken off`, aside > 0 && `${aside} set aside`]);
  const words = went ? `${came}, less ${went}` : came.replace(new RegExp(`^${line.quantity} `), ''); // Omit a count that only repeats the line's quantity.
  return { line, words, older: Math.min(line.quantity - own, others.reduce((sum, { units }) => sum + units, 0) - aside) };
}

export function LoginReceipt(/** @type {{ customer: Customer, device: Device }} */ { customer, device }) {
  const { column, aside, name } = device;
  const explanation = useSignal(/** @type {Explanation | null} */ (null));
  const remark = useSignal('');
  const failed = (/** @type {Error} */ { message }) => (remark.value = message);
  const explain = useMemo(() => coalesced(() => read(`${column.base()}/v1/carts/${column.cart.value}/explanation`).then((result) => (explanation.value = result), failed)), []);
  useEffect(() => void explain(), [column.replica.lines.value]);

  const result = explanation.value;
  if (!result) return remark.value && html`<p class="error">${remark.value}</p>`;
  const origins = result.cart.line_items.map((item) => originOf(lineOf(item), result, device, customer.devices));
  const older = origins.filter(({ older }) => older > 0).map(({ line, older }) => ({ ...line, quantity: older }));
  const again = () => customer.mergeAgain(device).then(({ line_items: { length } }) => {
    remark.value = length === 0 ? 'Logged in again, and nothing changed: each item counts once.' : `Logged in again, which merged late changes to ${counted(length, 'product')}.`;
  }, failed);
  const actions = html`
    <button onClick=${again}>Log in again</button>
    ${older.length > 0 && aside.lines.value.length === 0 && html`<button onClick=${() => aside.take(older)}>Set the older things aside</button>`}`;
  return html`
    <${Receipt} title=${`Mia logged in on her ${name}`} close=${() => (customer.latest.value = null)} actions=${actions}>
      ${origins.length === 0 ? html`<p>Her cart is empty.</p>` : html`
        <${Entries}>${origins.map(({ line, words }) => html`<${Entry} key=${line.key} line=${line} count=${html`<b>${line.quantity}</b>`}>${words}<//>`)}<//>`}
      ${customer.columns.agreement.verdict.value.versions > 1 && html`<p>${capital(column.region.place)} has received this much so far. The rest arrives when the regions can reach each other.</p>`}
      ${remark.value && html`<p>${remark.value}</p>`}
    <//>`;
}
