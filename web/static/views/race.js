// @ts-check
// The race view, in which a shopper in each region tries to buy the last unit of a product.
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { Outcome } from '../cart/outcome.js';
import { Badge, hue } from '../lib/badge.js';
import { picture, priceOf } from '../lib/catalog.js';
import { cutOff, isCutOff, state } from '../lib/demo.js';
import { counted, price, spellOut } from '../lib/format.js';
import { prize, race, racers, restocking } from '../shop/race.js';

/** @import { Region } from '../lib/demo.js' */
/** @import { Racer } from '../shop/race.js' */

const outcomeOf = (/** @type {Racer} */ { column }) => column.value?.till.outcome.value?.is;

const isBuying = (/** @type {Racer} */ { busy, column }) => busy.value || !!column.value?.till.busy.value;

/** Returns the progress or the result of the latest race. */
function summary() {
  const all = racers.value;
  if (restocking.value) return 'Restocking…';
  if (all.length === 0) return '';
  if (all.some(isBuying)) return 'Buying…';
  const orders = all.filter((racer) => outcomeOf(racer) === 'ordered');
  return `${counted(all.length, 'shopper')}, ${counted(orders.length, 'order')}`;
}

export function Race() {
  const errorMessage = useSignal('');
  if (!state.value) return null;
  const { regions, shop } = state.value;
  const running = restocking.value || racers.value.some(isBuying);
  const start = () => {
    if (running) return;
    errorMessage.value = '';
    race(regions).catch(({ message }) => (errorMessage.value = `The shop could not restock: ${message}`));
  };
  return html`
    <div class="race">
      <div class="opening">
        <div>
          <h1>Who gets the last one?</h1>
          <p>Each region has a shopper with a separate cart. All pay at once, and the ledger lets only one payment start.</p>
        </div>
        <button class=${running ? '' : 'primary'} aria-disabled=${running} onClick=${start}>
          ${regions.length > 1 ? `Buy in ${spellOut(regions.length)} regions at once` : 'Buy it'}
        </button>
      </div>
      <div class="prize">
        ${picture(prize)}
        <div>
          <p><b>${prize.title}</b>, ${price(priceOf(prize))} plus shipping</p>
          <small>Before each race, the shop restocks to leave one. Its sales limit, which includes past sales, is now ${shop.limit}.</small>
        </div>
        <p class="sentence" role="status">${summary()}</p>
      </div>
      ${errorMessage.value && html`<p class="error" role="alert">${errorMessage.value}</p>`}
      <div class="lanes">
        ${regions.map((region, i) => html`<${Lane} key=${region.name} region=${region} racer=${racers.value[i]} />`)}
      </div>
    </div>`;
}

/** One region, with its shopper's outcome. */
function Lane(/** @type {{ region: Region, racer?: Racer }} */ { region, racer }) {
  const cut = isCutOff(region.name);
  return html`
    <section class=${hue(region.name)} aria-labelledby=${`lane-${region.name}`}>
      <header>
        <${Badge} region=${region} />
        <h2 id=${`lane-${region.name}`}>${region.title}</h2>
        <button class=${cut ? 'reconnect' : ''} onClick=${() => cutOff(region.name, !cut)}>
          ${cut ? 'Reconnect' : 'Cut off'}<span class="unseen"> ${region.title}</span>
        </button>
      </header>
      ${cut && html`<p class="outage">Cut off from the ledger, so it cannot sell.</p>`}
      ${racer && html`<${Result} racer=${racer} />`}
    </section>`;
}

function Result(/** @type {{ racer: Racer }} */ { racer }) {
  const till = racer.column.value?.till;
  const buying = isBuying(racer);
  // An unconfirmed payment has a button of its own, which repeats that payment.
  const lost = !buying && outcomeOf(racer) !== 'ordered' && outcomeOf(racer) !== 'unconfirmed';
  return html`
    ${till && html`<${Outcome} till=${till} />`}
    ${racer.errorMessage.value && html`<p class="error" role="alert">Not sold: ${racer.errorMessage.value}</p>`}
    ${buying && html`<p>Buying…</p>`}
    ${lost && html`<button onClick=${() => racer.buy()}>Try again<span class="unseen"> in ${racer.region.title}</span></button>`}`;
}
