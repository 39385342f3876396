// Remembers the values that the page gave its own controls, so that the next shopper finds those and not the last one's.
import { buttonsAndFiles, isCheckable, isText, setValues, shopControls, type Control } from './controls.js';

/** Returns the values in a control's markup. The browser may have restored others, as after the Back button. */
function markupValuesOf(control: Control): string[] {
  if (isCheckable(control)) return control.defaultChecked ? [control.value] : [];
  if (!control.matches('select')) return [control.defaultValue];
  return Array.from(control.querySelectorAll<HTMLOptionElement>('option[selected]'), ({ value }) => value);
}

/** Reports whether a shopper can type into a control. A CAPTCHA has its token in an invisible text field. */
const isTypeable = (control: Control): boolean => isText(control) && !control.readOnly && getComputedStyle(control).display !== 'none';

export class PageValues {
  readonly #values = new Map<Control, string[]>();
  /** The names of the controls that have changed. A name also covers the other radio buttons of a group. */
  readonly #changed = new Set<string>();

  /** Records a cart element's new controls. Later would be too late, because React copies input into the markup. */
  track(view: Element): void {
    for (const control of this.#values.keys()) {
      if (!control.isConnected) this.#values.delete(control);
    }
    for (const control of shopControls(view)) {
      if (!this.#values.has(control) && !control.matches(buttonsAndFiles)) this.#values.set(control, markupValuesOf(control));
    }
  }

  /** Records that a control has the shopper's values. `before` replaces the values from its markup. */
  change(control: Control, before?: string[]): void {
    this.#changed.add(control.name);
    if (before) this.#values.set(control, before);
  }

  /** Gives the page's values back to all controls that the browser may have filled in from its history. */
  resetRestored(): void {
    for (const control of this.#values.keys()) {
      if (control.type !== 'hidden' && !isText(control)) this.#changed.add(control.name);
    }
    this.reset();
  }

  /** Gives the page's values back to the controls that may have the shopper's. */
  reset(): void {
    // Text has no `change` event until the shopper leaves the field.
    const used = [...this.#values].filter(([control]) => this.#changed.has(control.name) || isTypeable(control));
    for (const [control, values] of used) setValues(control, values);
    for (const [control, values] of used) {
      if (control.type === 'radio' && !values.length) control.checked = false; // No click clears a whole group.
    }
    this.#changed.clear();
  }
}
