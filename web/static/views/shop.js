// @ts-check
// The demo's shop view, which shows one cart in every region, side by side.
import { useEffect, useMemo } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { signal } from '../vendor/signals.js';
import { shopper } from '../cart/shopper.js';
import { regionCount, state } from '../lib/demo.js';
import { spellOut } from '../lib/format.js';
import { findCart } from '../shop/carts.js';
import { Column } from '../shop/column.js';
import { Columns } from '../shop/columns.js';
import { Floor } from '../shop/floor.js';
import { Guide } from '../shop/guide.js';
import { Headline } from '../shop/headline.js';

const lead = 'Every region accepts changes immediately and sends them to the others. Cut one off, change the cart on both sides, reconnect it, and see how the changes merge.';
const leadOfOne = 'Two nodes hold every change before it is acknowledged. Kill one, and another serves the cart.';

export function Shop() {
  const [cart, count] = [shopper.value, regionCount.value];
  useEffect(() => void (count && !cart && findCart()), [count, cart]);
  const columns = useMemo(() => {
    const regions = state.peek()?.regions;
    return cart && regions ? new Columns(regions.map((region) => new Column(region, cart)), signal(cart.id)) : null;
  }, [cart, count]);
  return html`
    <div class="shop" style=${{ '--columns': count || 3 }}>
      <${Headline} columns=${columns} title=${`One cart, open in ${spellOut(count || 3)} ${count === 1 ? 'region' : 'regions'}`}
        lead=${count === 1 ? leadOfOne : lead} />
      ${columns && html`<${Floor} key=${cart?.id} columns=${columns}><${Guide} columns=${columns} /><//>`}
    </div>`;
}
