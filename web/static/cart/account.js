// @ts-check
// Logging in at the shop of a node. With --dev a name is enough: a real shop sends the customer's JWT instead.
import { html } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { trusted } from '../lib/api.js';
import { listed } from '../lib/format.js';
import { Entries, Entry, Receipt } from './receipt.js';

/** @import { Aside } from './aside.js' */
/** @import { Line, Replica } from './replica.js' */

const item = 'cartd-customer';
const stored = () => (trusted && localStorage.getItem(item)) || '';

/** Who is logged in, in all tabs; '' for a guest. */
export const customer = signal(stored());
addEventListener('storage', () => (customer.value = stored()));

/** What the cart's client needs to follow her. */
export const session = {
  credentials: () => (stored() ? { 'Cart-Customer': encodeURIComponent(stored()) } : undefined),
  onErased: () => become(''),
};

/** Her cart right after the login, with the units that the guest's brought. */
const merged = signal(/** @type {(Line & { came: number })[]} */ ([]));

export const closeWelcome = () => (merged.value = []);

function become(/** @type {string} */ name) {
  localStorage.setItem(item, (customer.value = name));
  closeWelcome();
}

async function logIn(/** @type {Replica} */ replica, /** @type {string} */ name) {
  const client = await replica.client;
  const empty = client.current.total_quantity === 0;
  become(name);
  try {
    const report = await client.logIn();
    if (!report || (report.line_items.length === 0 && !empty)) return; // an earlier attempt has merged, and its report is gone
    merged.value = replica.lines.value?.map((line) => ({ ...line, came: report.line_items.find(({ id }) => id === line.id)?.came ?? 0 })) ?? [];
  } catch (error) {
    become('');
    replica.refusal.value = /** @type {Error} */ (error).message;
  }
}

async function logOut(/** @type {Replica} */ replica) {
  become('');
  (await replica.client).refresh();
}

export function Account(/** @type {{ replica: Replica }} */ { replica }) {
  const submit = (/** @type {SubmitEvent & { currentTarget: HTMLFormElement }} */ event) => {
    event.preventDefault();
    void (customer.value ? logOut(replica) : logIn(replica, String(new FormData(event.currentTarget).get('name')).trim()));
  };
  return html`
    <form class="account" onSubmit=${submit}>
      ${customer.value
        ? html`<span>${replica.key.value?.token ? 'Logging' : 'Logged'} in as <bdi>${customer.value}</bdi></span>`
        : html`<input name="name" aria-label="Your name" placeholder="Your name" defaultValue="Mia" required pattern=".*\\S.*" maxlength="24" />`}
      <button>${customer.value ? 'Log out' : 'Log in'}</button>
    </form>`;
}

/** Where the units of her cart came from. */
export function Welcome(/** @type {{ replica: Replica, aside: Aside }} */ { replica, aside }) {
  if (merged.value.length === 0) return null;
  const left = (/** @type {Line} */ { key }) => replica.lines.value?.find((line) => line.key === key)?.quantity ?? 0;
  const older = merged.value.map((line) => ({ ...line, quantity: Math.min(line.quantity, left(line)) - line.came })).filter(({ quantity }) => quantity > 0);
  const setAside = () => {
    aside.take(older);
    closeWelcome();
  };
  return html`
    <${Receipt} title="What you had when you logged in" close=${closeWelcome} actions=${older.length > 0 && html`<button onClick=${setAside}>Set the older things aside</button>`}>
      <${Entries}>
        ${merged.value.map(({ came, ...line }) => html`
          <${Entry} key=${line.key} line=${line} count=${html`<b>${line.quantity}</b>`}>
            ${listed([came > 0 && `${came} from this visit`, line.quantity > came && `${line.quantity - came} from before`])}
          <//>`)}
      <//>
    <//>`;
}
