// The entry point of /cartd.js. It takes its options from the page, unless the page only imports it.
import type { ShopClient } from '../shop.js';
import type { Texts } from '../texts.js';
import { CartdElement } from './element.js';
import { defineElements } from './index.js';

export * from './index.js';

/** The script's address, after any redirects. */
const ownURL = import.meta.url;

/** The last tag counts, because htmx leaves an old one in the head. */
const loginTag = () => Array.from(document.querySelectorAll<HTMLMetaElement>('meta[name=cartd-jwt]')).at(-1);

const jwt = () => loginTag()?.content;

function pageTexts(): Texts | undefined {
  try {
    return JSON.parse(document.getElementById('cartd-texts')?.textContent ?? '{}');
  } catch (error) {
    console.error('cartd: #cartd-texts is not valid JSON, so the texts are in English', error);
    return undefined;
  }
}

/** Follows a login or logout without a page load, as when Turbo replaces the head or htmx the body. */
function watchLogin(): void {
  let previous = jwt();
  let previousTag = loginTag();
  const observer = new MutationObserver(() => {
    const login = CartdElement.model?.login;
    // A new tag is from the server, like a new page. New content may be only a script's renewal of the token.
    if (loginTag() !== previousTag) void login?.announce();
    else if (jwt() !== previous) login?.check();
    previous = jwt();
    previousTag = loginTag();
  });
  observer.observe(document, { subtree: true, childList: true, attributeFilter: ['content'] });
}

async function start({ dataset }: HTMLScriptElement): Promise<ShopClient> {
  const { url = new URL('.', ownURL).href.slice(0, -1), currency = '', language, reminder } = dataset;
  watchLogin();
  return defineElements({ url, currency, language, reminder, handoff: 'handoff' in dataset, jwt, texts: pageTexts() });
}

/** Starts from the tag that was redirected to this module. Importing a tag's `src` returns its module without loading it again. */
async function startRedirected(tags: HTMLScriptElement[]): Promise<ShopClient | undefined> {
  for (const tag of tags) {
    const module = await import(tag.src).catch(() => {});
    if (module?.cart === cart) return start(tag);
  }
  return undefined;
}

/** Looks for the script's tag, because modules have no `document.currentScript`. */
function startFromTag(): Promise<ShopClient | undefined> | undefined {
  const tag = Array.from(document.scripts).find(({ src }) => src === ownURL);
  if (tag) return start(tag);
  const candidates = Array.from(document.querySelectorAll<HTMLScriptElement>('script[type=module][src][data-currency]'));
  return candidates.length ? startRedirected(candidates) : undefined;
}

/** The elements' client, if a script tag has started them. */
export const cart = startFromTag();
