// `cartd-client/elements` defines <cartd-add>, <cartd-count> and <cartd-cart>.
import type { ShopClient } from '../shop.js';
import type { Checkout } from '../types.js';
import { AddElement } from './add.js';
import { CartElement } from './cart.js';
import { CountElement } from './count.js';
import { CartdElement } from './element.js';
import { Model, type ElementOptions } from './model.js';

export type { AddElement, CartElement, CountElement, ElementOptions };
export { defaultLabels } from './language.js';

declare global {
  interface HTMLElementTagNameMap {
    'cartd-add': AddElement;
    'cartd-cart': CartElement;
    'cartd-count': CountElement;
  }
  interface GlobalEventHandlersEventMap {
    'cartd-order': CustomEvent<{ checkout: Checkout }>;
  }
}

/** Defines the elements, and returns the client that they share. Later calls return the same client and change nothing. */
export function defineElements(options: ElementOptions): Promise<ShopClient> {
  if (!CartdElement.model) {
    CartdElement.model = new Model(options);
    customElements.define('cartd-cart', CartElement);
    customElements.define('cartd-count', CountElement);
    customElements.define('cartd-add', AddElement);
  }
  return CartdElement.model.opened;
}
