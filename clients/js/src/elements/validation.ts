// Checks the shopper's input, and renders what is wrong with it.
import { html, nothing, type TemplateResult } from 'lit-html';
import { asciiDigits } from '../digits.js';
import { render } from '../texts.js';
import type { Language } from './language.js';

/** The rule of `type="email"`, with a domain in any script. Chromium's field of that type turns `straße` into `strasse`. */
export const emailPattern = /^\s*[\w.!#-'*+\/=?^`\{-~\-]+@[\p{L}\p{M}\p{N}\u200c\u200d\xb7]+((\.|-+)[\p{L}\p{M}\p{N}\u200c\u200d\xb7]+)*\s*$/u;

/** Returns an email with its domain in ASCII, as many mailers require, or undefined if the email is malformed. */
export function asciiEmail(text: string): string | undefined {
  if (!emailPattern.test(text)) return undefined;
  const [local, domain] = text.trim().split('@');
  if (/^[\w.-]+$/.test(domain)) return text.trim();
  try {
    // The extra label keeps a domain of digits from being read as an IP address.
    const email = `${local}@${new URL(`http://${domain}.a`).hostname.slice(0, -2)}`;
    return emailPattern.test(email) ? email : undefined;
  } catch {
    return undefined;
  }
}

/** A country's entry in postal-codes.json, which web/addresses.js writes, matches codes in capitals and without separators. */
export type PostalPatterns = Record<string, string | undefined>;

/** Reports whether a postal code can be right. Without a pattern, any can. */
export const fitsPostalPattern = (code: string, pattern = ''): boolean =>
  new RegExp(pattern).test(asciiDigits(code.normalize('NFKC')).toUpperCase().replace(/\W/g, ''));

/** A pattern that no value matches. */
export const noMatch = '(?!)';

/** The properties of an input that has each fault. */
const examples = {
  required: { required: true },
  choose_shipping: { type: 'radio', name: 'option', required: true },
  postal_code_doubtful: { pattern: noMatch, value: '0' },
};

/** Returns the browser's own message for an input with these properties. A radio button is validated only in a form. */
function browserMessage(properties: Record<string, string | boolean>): string {
  const input = Object.assign(document.createElement('input'), properties);
  document.createElement('form').append(input);
  return input.validationMessage;
}

/** Returns the text of a fault. If the page's own translation lacks it, the browser's message is better than an English one. */
export const faultText = (language: Language, name: keyof typeof examples): string =>
  (language.lacks(`label.${name}`) && browserMessage(examples[name])) || language.label(name);

/** Is like `faultText`, for a malformed email. Without `value`, the browser has no message. */
export function emailFaultText(language: Language, value = ''): string {
  const key = 'validation-failed.email';
  return language.lacks(key) ? browserMessage({ type: 'email', pattern: noMatch, value }) : render([key], {}, language)!;
}

/** An error prevents the order. A warning can be overruled. */
export type Fault = [text: string, severity: 'error' | 'warning'];

/** @param id is set if a control refers to the text as its description. The text is then not part of that control's label. */
export const faultView = ([text, severity]: Fault, id?: string): TemplateResult =>
  html`<small part="input-${severity}" class="fault ${severity}" id=${id ?? nothing} aria-hidden=${!!id}><bdi>${text}</bdi></small>`;
