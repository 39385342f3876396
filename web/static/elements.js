// @ts-check
// The entry point of the page on which a --dev node shows the custom elements, with the snippet that makes them.
import { defineElements } from './vendor/cartd.js';
import { useState } from './vendor/hooks.js';
import { html } from './vendor/html.js';
import { agentsURL, sampleShop } from './lib/api.js';
import { currency, picture, products } from './lib/catalog.js';
import { money } from './lib/format.js';
import { show } from './lib/shell.js';

const languages = { en: 'English', de: 'Deutsch', es: 'Español', fr: 'Français', it: 'Italiano', nl: 'Nederlands', pl: 'Polski', pt: 'Português', ja: '日本語' };

const query = new URLSearchParams(location.search);
const language = Object.keys(languages).find((code) => code === query.get('language')) ?? 'en';
const checkout = query.get('checkout');
/** The test bank sends the shopper back to this URL. It must not change, or a second click would start another payment. */
const returnURL = `${location.origin}/elements?language=${language}`;
const hasTestBank = document.querySelector('meta[name=cartd-test-bank]') !== null;
const offered = products.filter(({ options }) => !Object.keys(options).length).slice(0, 3);

const snippet = `<script type="module" src="${location.origin}/cartd.js"
  data-currency="${currency}" data-language="${language === 'en' ? 'auto' : language}"></script>

<cartd-add sku="${sampleShop ? offered[0].sku : 'YOUR-SKU'}"></cartd-add>
<cartd-count></cartd-count>
<cartd-cart pay fields="auto" billing-address saved-for-later></cartd-cart>`;

function Elements() {
  return html`
    <div class="elements">
      <div class="row"><h1>A cart for any website</h1><cartd-count /></div>
      <p class="lead">The buttons, the count and the cart on this page come from one script.</p>
      ${checkout && html`<${Payment} id=${checkout} />`}
      ${sampleShop ? html`<${Samples} />` : html`<${OwnProduct} />`}
      <form class="row">
        <label for="language">Language of the cart</label>
        <select id="language" name="language">
          ${Object.entries(languages).map(([code, name]) => html`<option value=${code} lang=${code} selected=${code === language}>${name}</option>`)}
        </select>
        <button>Switch</button>
      </form>
      <${Snippet} />
      ${sampleShop && html`<${Agents} />`}
      <cartd-cart ...${hasTestBank ? { pay: '' } : { 'checkout-url': '/elements/pay' }} fields="auto" billing-address="" saved-for-later="">
        <input slot="fields" type="hidden" name=${hasTestBank ? 'return_url' : 'language'} value=${hasTestBank ? returnURL : language} />
      </cartd-cart>
    </div>`;
}

const Samples = () => html`
  <ul class="products">
    ${offered.map((product) => html`
      <li>
        ${picture(product)}
        <h2>${product.title}</h2>
        <p>${money(product.price, currency)}</p>
        <cartd-add sku=${product.sku} preview-title=${product.title} />
      </li>`)}
  </ul>`;

const OwnProduct = () => html`
  <form class="row">
    <label for="sku">A product from your catalog</label>
    <input class="field" id="sku" name="sku" placeholder="SKU" required />
    <cartd-add />
  </form>`;

function Snippet() {
  const [status, setStatus] = useState('');
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(snippet);
      setStatus('Copied.');
    } catch {
      setStatus('Select the text to copy it.');
    }
  };
  return html`
    <div class="row"><h2>Put it in your page</h2><span role="status">${status}</span><button onClick=${copy}>Copy</button></div>
    <pre><code>${snippet}</code></pre>
    <p>Allow your page's origin with <code>--cors-origin</code>, and give the node your payment endpoint with <code>--payment-url</code>.</p>`;
}

const Agents = () => html`
  <h2>Shop with an agent</h2>
  <p>Give an MCP client the address <code>${agentsURL}</code>, and ask it to fill a cart. Its link opens that cart on this page.</p>`;

/** Stands in for the shop's back end if there is no test bank. Only with --dev may a page complete a checkout. */
function Payment(/** @type {{ id: string }} */ { id }) {
  const [result, setResult] = useState('');
  const complete = async () => {
    try {
      const response = await fetch(`/v1/checkouts/${encodeURIComponent(id)}/complete`, { method: 'POST' });
      setResult(response.ok ? 'The order is placed.' : (await response.json()).detail);
    } catch {
      setResult('The node did not respond. Try again.');
    }
  };
  return html`
    <section aria-label="Payment">
      <p>The cart has posted the checkout <code>${id}</code>. Your back end would now take the payment, and complete the checkout.</p>
      <p class="row"><button class="primary" onClick=${complete}>Complete the checkout</button><span role="status">${result}</span></p>
    </section>`;
}

void defineElements({ url: location.origin, currency, language, handoff: true });
show([{ path: '/elements', title: 'A cart for any website', view: Elements }]);
