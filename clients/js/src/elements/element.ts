import { render, type TemplateResult } from 'lit-html';
import { isStalled } from '../indexed-db.js';
import type { Model } from './model.js';
import { renderStallNotice } from './stall.js';
import { dropUnsupportedColors, styleSheet } from './styles.js';

// A server that renders pages may import this module, but has no HTMLElement.
const Base: typeof HTMLElement = globalThis.HTMLElement ?? Object;

/** An element that renders the page's model into its shadow root. */
export abstract class CartdElement extends Base {
  /** Set before the elements are defined. */
  static model?: Model;

  protected readonly model = CartdElement.model!;
  protected readonly root = this.attachShadow({ mode: 'open' });
  #rendering?: Promise<void>;

  protected abstract template(): TemplateResult;

  /** Whether this element tells the shopper if the store stalls. */
  protected get explainsStall(): boolean {
    return true;
  }

  /** Renders later, because rendering can remove a focused field, whose `change` event asks to render again. */
  protected update = (): Promise<void> => {
    this.#renderStall();
    this.#rendering ??= this.#render();
    return this.#rendering;
  };

  #renderStall(): void {
    const shown = isStalled() && this.explainsStall;
    renderStallNotice(this.root, shown ? this.model.language.label('storage_stalled') : undefined);
  }

  async #render(): Promise<void> {
    do await this.model.storing;
    while (this.model.storing);
    this.#rendering = undefined;
    if (this.model.awaitsTranslation) return;
    render(this.template(), this.root, { host: this });
    this.#renderStall();
    // A page translator replaces text nodes with elements, to which lit-html then assigns a new text as `data`.
    for (const element of Array.from(this.root.querySelectorAll('*'))) {
      if ('data' in element) element.replaceWith(`${element.data}`);
    }
  }

  connectedCallback(): void {
    this.root.adoptedStyleSheets = [styleSheet()];
    dropUnsupportedColors(this.root);
    this.model.addEventListener('change', this.update);
    void this.update();
  }

  disconnectedCallback(): void {
    this.model.removeEventListener('change', this.update);
  }

  attributeChangedCallback(): void {
    void this.update();
  }
}
