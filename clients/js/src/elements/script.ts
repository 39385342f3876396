// The entry point of /cartd.js. It takes its options from the page, unless the page only imports it.
import type { ShopClient } from '../shop.js';
import type { Texts } from '../texts.js';
import { defineElements } from './index.js';

export * from './index.js';

const jwt = () => document.querySelector<HTMLMetaElement>('meta[name=cartd-jwt]')?.content;

function pageTexts(): Texts | undefined {
  try {
    return JSON.parse(document.getElementById('cartd-texts')?.textContent ?? '{}');
  } catch (error) {
    console.error('cartd: #cartd-texts is not valid JSON, so the texts are in English', error);
    return undefined;
  }
}

/** Follows a login or logout without a page load, as when Turbo replaces the meta tags. */
function watchLogin(client: ShopClient): void {
  let previous = jwt();
  const observer = new MutationObserver(() => {
    if (jwt() === previous) return;
    previous = jwt();
    void client.refresh();
  });
  observer.observe(document.head, { subtree: true, childList: true, attributeFilter: ['content'] });
}

async function start({ src, dataset }: HTMLScriptElement): Promise<ShopClient> {
  const url = dataset.url ?? new URL('.', src).href.slice(0, -1);
  const client = await defineElements({ url, currency: dataset.currency ?? '', jwt, texts: pageTexts() });
  watchLogin(client);
  return client;
}

// Modules have no `document.currentScript`.
const tag = Array.from(document.scripts).find(({ src }) => src === import.meta.url);

/** The elements' client, if a script tag has started them. */
export const cart = tag && start(tag);
