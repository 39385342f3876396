// Defers the quotes for saved fields while the shopper is typing the next ones, because each quote calls the shop's back end.
import { idsOf } from '../lines.js';
import { contentsOf } from '../quote.js';
import type { ShopClient } from '../shop.js';

/** How long a quote waits after a keystroke, in ms. */
const pause = 1000;

/** Returns a string that changes with everything that is quoted at once. */
function urgentContentsOf(client: ShopClient): string {
  const { shipping_address, billing_address, ...cart } = client.current;
  const untyped = contentsOf({ ...cart, email: null, note: null });
  return [untyped, shipping_address?.country, billing_address?.country, idsOf(client.selectedLines())].join();
}

export class Typing {
  readonly #resume: () => void;
  #timer?: ReturnType<typeof setTimeout>;
  /** The urgent contents of the cart that last had a quote. */
  #quoted?: string;
  /** Whether a quote is waiting, or has waited until the shopper may be about to order. */
  #deferred = false;

  /** @param resume requests the deferred quote, if there is one */
  constructor(resume: () => void) {
    this.#resume = resume;
  }

  /** Handles the form's `input` event. Lists, radio buttons and autofill have no `inputType`. */
  onInput = (event: InputEvent): void => {
    if (!event.inputType) return this.#finish();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#endPause, pause);
  };

  /** Handles the form's `focusout` event. */
  onLeave = (event: FocusEvent): void => {
    const next = event.relatedTarget as Element | null;
    // The released quote could arrive between Tab and Enter, so it still counts as deferred.
    if (next?.matches('[form=order]')) this.#endPause();
    else if (!next?.closest('#order .field')) this.#finish();
  };

  /** Reports whether the quote for the client's cart must wait. */
  defers(client: ShopClient): boolean {
    const onlyTyped = this.#quoted === urgentContentsOf(client);
    if (!onlyTyped) this.#deferred = false;
    else if (this.#timer) this.#deferred = true;
    return onlyTyped && !!this.#timer;
  }

  /** Records that the client's cart has a quote, and reports whether that quote was deferred. */
  recordQuote(client: ShopClient): boolean {
    const deferred = this.#deferred;
    this.#deferred = false;
    this.#quoted = urgentContentsOf(client);
    return deferred;
  }

  #finish(): void {
    if (!this.#timer) return;
    this.#deferred = false;
    this.#endPause();
  }

  #endPause = (): void => {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#resume();
  };
}
