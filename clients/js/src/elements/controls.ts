// Reads the page's own form controls, and posts them.

/** A select or a textarea has all the properties of an input that are used here. */
export type Control = HTMLInputElement;

export type Entry = [name: string, value: string];

const controlSelector = 'input, select, textarea';

const buttonsAndFiles = 'button, [type=button], [type=submit], [type=reset], [type=image], [type=file]';

/** Matches cartd's fields, also in the spellings that PHP, Rails or ASP.NET take for the same name. */
const reservedName = /^\W*(checkout.id|cart.token|jwt)([[\]]|$)/i;

const findAll = <T extends Element>(scope: Element, selector: string) => Array.from(scope.querySelectorAll<T>(selector));

/** Returns what a form would submit for a control. */
export function entriesOf(control: Control): Entry[] {
  const skipped = !control.name || control.matches(`:disabled, ${buttonsAndFiles}, :is([type=checkbox], [type=radio]):not(:checked)`);
  if (skipped) return [];
  const chosen = control.matches('select') ? findAll<HTMLOptionElement>(control, ':checked:enabled') : [control];
  return chosen.map(({ value }) => [control.name, value]);
}

/** Reports the first invalid control to the shopper, and returns whether all are valid. */
export const reportValidity = (controls: Control[]): boolean => controls.every((control) => control.reportValidity?.() ?? true);

/** Reports whether the Enter key in `control` should submit its form, which has no button for that. */
export function needsImplicitSubmit(control: Control): boolean {
  const controls = Array.from(control.form?.elements ?? []) as Control[];
  return control.matches(`input:not(${buttonsAndFiles})`) && !controls.some(({ type }) => type === 'submit');
}

/** Reports whether a control is closer to another <cartd-add> than to `add`. One that is equally close to both is shared. */
export function belongsToAnotherAdd(control: Control, add: Element): boolean {
  let scope: Element | null = control;
  while (scope && !scope.querySelector('cartd-add')) scope = scope.parentElement;
  if (!scope?.contains(add)) return true;

  // Rows need no element around them. A name that recurs between the buttons goes with the button of its row.
  const sequence = findAll(scope, `cartd-add, [name="${CSS.escape(control.name)}"]`);
  const isAdd = (element?: Element) => element?.localName === 'cartd-add';
  if (isAdd(sequence[0])) sequence.reverse();
  const rows = sequence.filter((element, i) => !isAdd(element) && isAdd(sequence[i + 1]));
  return rows.length > 1 && sequence.slice(sequence.indexOf(control)).find(isAdd) !== add;
}

/**
 * Returns the shop's own fields in a <cartd-cart>, or undefined after reporting one that is invalid. Controls in other slots
 * may have nothing to do with the checkout.
 */
export function shopFields(cart: Element): Entry[] | undefined {
  const belongs = (control: Control) => control.closest('cartd-cart > [slot=fields]') && !control.closest('[form], cartd-cart form');
  const controls = findAll<Control>(cart, controlSelector).filter(belongs);
  if (!reportValidity(controls)) return undefined;
  return controls.flatMap(entriesOf).filter(([name]) => !reservedName.test(name));
}

/** Navigates with a form post, which keeps credentials out of URLs. */
export function post(action: string, target: string | null, entries: Entry[]): void {
  const form = Object.assign(document.createElement('form'), { action, method: 'post', hidden: true }, target && { target });
  const { submit } = form; // A field of that name would hide the method.
  form.append(...entries.map(([name, value]) => Object.assign(document.createElement('input'), { type: 'hidden', name, value })));
  document.body.append(form);
  submit.call(form);
}
