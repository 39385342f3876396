// @ts-check
// Shows the last write request as a curl command, with its response.
import { html } from '../vendor/html.js';
import { useSignal } from '../vendor/signals.js';
import { exchange } from '../lib/exchange.js';
import { duration } from '../lib/format.js';

/** @import { Exchange } from '../lib/exchange.js' */

const quoted = (/** @type {unknown} */ text) => `'${String(text).replaceAll("'", "'\\''")}'`;

const asCurl = (/** @type {Exchange} */ { url, init: { method, headers, body } }) => [
  `curl -i -X ${method} ${quoted(new URL(url, location.href))}`,
  ...[...new Headers(headers)].map(([name, value]) => `-H ${quoted(`${name}: ${value}`)}`),
  ...(body ? [`-d ${quoted(body)}`] : []),
].join(' \\\n  ');

/** Explains a Cart-Durability header in words. */
function safety(/** @type {string} */ durability) {
  const peers = /peers=(\d+)/.exec(durability)?.[1];
  return `${peers ? `${peers} nodes held the change` : 'The change was saved'} before the response (${durability}).`;
}

function indented(/** @type {string} */ body) {
  try {
    return JSON.stringify(JSON.parse(body), null, 2);
  } catch {
    return body;
  }
}

export function Request() {
  const copied = useSignal({ curl: '', words: '' });
  if (!exchange.value) return null;
  const { result } = exchange.value;
  const curl = asCurl(exchange.value);
  const copy = async () => {
    const done = await navigator.clipboard?.writeText(curl).then(() => true, () => false);
    copied.value = { curl, words: done ? 'Copied.' : 'The browser does not allow that: select the text instead.' };
  };
  return html`
    <details class="request">
      <summary>The request behind the last click</summary>
      <div>
        <p><button onClick=${copy}>Copy as curl</button> <span role="status">${copied.value.curl === curl && copied.value.words}</span></p>
        <pre tabindex="0">${curl}</pre>
        <p>${result ? html`<b>${result.status}</b> after ${duration(result.took)}. ${result.durability && safety(result.durability)}` : 'No response yet.'}</p>
        <pre tabindex="0">${result && indented(result.body)}</pre>
      </div>
    </details>`;
}
