// Helpers for the tests of <cartd-cart pay>, whose shop is in pay-shop.js.
import { randomUUID } from 'node:crypto';
import { server } from './harness.js';
import { pages, payments } from './pay-shop.js';
import { expectText } from './shop.js';
import { script } from './static.js';

export const thanks = (page) => page.locator('[part=thanks]');
export const step = (page) => page.locator('[part=payment]');
export const alert = (page) => page.locator('cartd-cart [role=alert] p');
export const orderButton = (page) => page.locator('[form=order]');
export const setField = (page, name, value) => page.locator(`[slot=fields][name=${name}]`).evaluate((input, value) => (input.value = value), value);
export const setJWT = (page, jwt) => page.locator('meta[name=cartd-jwt]').evaluate((tag, jwt) => (tag.content = jwt), jwt);

/** Collects the ids of the orders that `cartd-order` reports in the page's global `orders`. */
const listener = '<script>orders = []; addEventListener("cartd-order", ({ detail }) => orders.push(detail.checkout.order_id))</script>';

/** One shopper's way through a page of its own. */
export class Visit {
  email = `${randomUUID().slice(0, 8)}@shop.example`;
  path = `/${randomUUID()}`;

  constructor(page, options = {}) {
    this.page = page;
    this.render(options);
  }

  /** Sets what the shop serves from now on. */
  render({ attributes = '', children = '', more = '', jwt = '', html = 'lang="en"', head = script, sku = 'MUG', fields = 'email' }) {
    pages.set(this.path, `<!doctype html><html ${html}><meta name="color-scheme" content="light dark"><meta name="viewport" content="width=device-width">
      <title>Shop</title><link rel="icon" href="data:,"><style>body { font-family: system-ui }</style><meta name="cartd-jwt" content="${jwt}">${listener}${head}
      <main><h1>Shop</h1><p><cartd-add sku="${sku}"></cartd-add> <cartd-count></cartd-count></p>${more}
      <cartd-cart pay fields="${fields}" ${attributes}>
        <input slot="fields" type="hidden" name="page" value="${this.path}"><input slot="fields" type="hidden" name="respond">${children}
      </cartd-cart></main>`);
    this.inline = attributes.includes('inline');
  }

  get payments() {
    return payments.get(this.email) ?? [];
  }

  /** Adds a product and fills in the form. */
  async fill() {
    const { page } = this;
    await page.goto(this.path);
    await page.locator('cartd-add button').click();
    await this.showForm();
    await page.locator('[name=email]').fill(this.email);
    return this;
  }

  async showForm() {
    await this.page.locator('[aria-busy=false] [part=total]', { hasText: /\d/ }).waitFor();
    if (!this.inline) await this.page.locator('cartd-cart [part=button]').click();
  }

  async goToBank() {
    await orderButton(this.page).click();
    await this.page.waitForURL(`${server}/bank?*`);
    return this;
  }

  /** Makes the provider decide on the latest payment, and returns to the shop. */
  async return(decision) {
    Object.assign(this.payments.at(-1), decision);
    await this.page.getByRole('link', { name: 'Return' }).click();
  }

  expectThanks(page = this.page) {
    return expectText(thanks(page), new RegExp(`^Thank you for your order Order number: ${this.payments.at(-1).order_id} `));
  }
}

export const atBank = async (page, options) => (await new Visit(page, options).fill()).goToBank();
