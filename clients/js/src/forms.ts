// Turns a form into a command, in the same way on the server and in the browser. cartd validates the values.
import { asciiDigits } from './digits.js';
import type { LineChanges } from './lines.js';
import type { CartPatch, Line, LineItemAdd, Problem } from './types.js';

/** The name of a method of the cart, with its arguments. */
export type FormCommand =
  | { name: 'add'; args: [LineItemAdd] }
  | { name: 'set' | 'decrement'; args: [Line, number] }
  | { name: 'remove'; args: [Line] }
  | { name: 'updateLine'; args: [Line, LineChanges] }
  | { name: 'clear'; args: [] }
  | { name: 'applyCode' | 'removeCode'; args: [string] }
  | { name: 'update'; args: [CartPatch] };

export type FormFields = FormData | URLSearchParams;

export const invalidForm = {
  type: '/problems/malformed-request',
  status: 400,
  detail: 'The form needs a known `command`, and its `options` must be JSON.',
} satisfies Problem;

/** Returns a field's last value, so that a checkbox can override a hidden default. Files are ignored. */
export function fieldOf(form: FormFields, name: string): string | undefined {
  const value = form.getAll(name).at(-1);
  return typeof value === 'string' ? value : undefined;
}

/** Returns the fields named `group.key` as an object, or undefined if there are none. */
function groupOf(form: FormFields, group: string): Record<string, string> | undefined {
  const entries: [string, string][] = [];
  form.forEach((value: unknown, name: string) => {
    if (name.startsWith(`${group}.`) && typeof value === 'string') entries.push([name.slice(group.length + 1), value]);
  });
  return entries.length ? Object.fromEntries(entries) : undefined;
}

/** Returns NaN, which cartd rejects, for anything but digits. `Number` would turn a blank field into a removal. */
function quantityOf(form: FormFields, fallback: number): number {
  const text = fieldOf(form, 'quantity');
  if (text === undefined) return fallback;
  const digits = asciiDigits(text).trim();
  return /^\d+$/.test(digits) ? Number(digits) : NaN;
}

function lineOf(form: FormFields): Line | undefined {
  try {
    const options = JSON.parse(fieldOf(form, 'options') || '{}');
    return { sku: fieldOf(form, 'sku') ?? '', options: { ...options, ...groupOf(form, 'options') } };
  } catch {
    return undefined;
  }
}

/** Returns the cart's fields that the form has. A blank one is deleted. */
function changesOf(form: FormFields): CartPatch {
  const changes: Record<string, unknown> = {};
  for (const name of ['email', 'note', 'shipping_option']) {
    const value = fieldOf(form, name);
    if (value !== undefined) changes[name] = value || null;
  }
  for (const name of ['shipping_address', 'billing_address']) {
    const address = groupOf(form, name);
    if (address) changes[name] = Object.values(address).some(Boolean) ? address : null;
  }
  const metadata = groupOf(form, 'metadata');
  return metadata ? { ...changes, metadata } : changes;
}

/** Returns the command that a form describes, or undefined if it describes none. */
export function parseCartForm(form: FormFields): FormCommand | undefined {
  const name = fieldOf(form, 'command');
  const line = lineOf(form);
  const metadata = groupOf(form, 'metadata');
  if (!line) return undefined;
  switch (name) {
    case 'add':
      return { name, args: [{ ...line, quantity: quantityOf(form, 1), metadata }] };
    case 'set':
      return { name, args: [line, quantityOf(form, NaN)] };
    case 'decrement':
      return { name, args: [line, quantityOf(form, 1)] };
    case 'remove':
      return { name, args: [line] };
    case 'updateLine':
      return { name, args: [line, { metadata: metadata ?? {} }] };
    case 'clear':
      return { name, args: [] };
    case 'applyCode':
    case 'removeCode':
      return { name, args: [fieldOf(form, 'code')?.trim() ?? ''] };
    case 'update':
      return { name, args: [changesOf(form)] };
  }
}
