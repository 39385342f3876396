// Runs in every page that remote.js controls. It asks for functions to run, and gives them a shopper's actions.

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns the first truthy result of `check`. */
async function until(check, what = check) {
  for (const deadline = Date.now() + 30_000; Date.now() < deadline; await sleep(5)) {
    const result = check();
    if (result) return result;
  }
  throw new Error(`timed out at ${location.pathname} waiting for ${what}; the cart shows: ${query('[part=panel]')?.innerText}`);
}

/** Returns the first rendered match in the page or in an element of the cart. */
function query(selector, text = '') {
  const roots = [document, ...Array.from(document.querySelectorAll('cartd-add, cartd-count, cartd-cart'), (host) => host.shadowRoot)];
  const matches = roots.flatMap((root) => [...(root?.querySelectorAll(selector) ?? [])]);
  return matches.find((element) => element.getClientRects().length && element.textContent.includes(text));
}

const find = (selector, text = '') => until(() => query(selector, text), `${selector} ${text}`);

/** Reports whether a tap on an element's center would reach it. Over slotted text, browsers report the host. */
function isReachable(element) {
  const root = element.getRootNode();
  const { x, y, width, height } = element.getBoundingClientRect();
  const hit = root.elementFromPoint(x + width / 2, y + height / 2);
  return element.contains(hit) || hit === root.host;
}

/** Scrolls to a control until nothing covers it, and focuses it. */
async function reach(selector, text = '') {
  const control = await until(() => {
    const element = query(selector, text);
    if (element && isReachable(element)) return element;
    element?.scrollIntoView({ block: 'center' });
  }, `${selector} ${text} to be reachable`);
  control.focus();
  return control;
}

const actions = {
  sleep,
  until,
  find,
  isReachable,
  press: async (selector, text) => (await reach(selector, text)).click(),
  total: (amount) => find('[aria-busy=false] [part=total]', amount),
  async type(selector, text) {
    const field = await reach(selector);
    document.execCommand('insertText', false, text);
    field.blur();
  },
  async select(selector, value) {
    const field = await reach(selector);
    field.value = value;
    for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }));
  },
};

const post = (path, body) => fetch(`/remote/${path}`, { method: 'POST', body: JSON.stringify(body) });

addEventListener('error', ({ message }) => post('error', message));
addEventListener('unhandledrejection', ({ reason }) => post('error', `${reason}`));
addEventListener('pageshow', async ({ persisted }) => {
  for (let report = { value: { cached: persisted } }; report;) {
    const { source, argument, leaves } = await (await post('next', report)).json();
    try {
      const value = await (0, eval)(`(${source})`)(actions, argument);
      report = leaves ? undefined : { value };
    } catch (error) {
      report = { error: `${error}` };
    }
  }
});
