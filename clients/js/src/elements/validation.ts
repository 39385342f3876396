// Checks the shopper's input, and renders what is wrong with it.
import { html, nothing, type TemplateResult } from 'lit-html';
import { asciiDigits } from '../digits.js';

/** The rule of `type="email"`, with a domain in any script. Chromium's field of that type turns `straße` into `strasse`. */
export const emailPattern = /^\s*[\w.!#-'*+\/=?^`\{-~\-]+@[\p{L}\p{M}\p{N}\u200c\u200d\xb7\-]+(\.[\p{L}\p{M}\p{N}\u200c\u200d\xb7\-]+)*\s*$/u;

/** A country's entry in postal-codes.json, which web/addresses.js writes, matches codes in capitals and without separators. */
export type PostalPatterns = Record<string, string | undefined>;

/** Reports whether a postal code can be right. Without a pattern, any can. */
export const fitsPostalPattern = (code: string, pattern = ''): boolean =>
  new RegExp(pattern).test(asciiDigits(code.normalize('NFKC')).toUpperCase().replace(/\W/g, ''));

/** An error prevents the order. A warning can be overruled. */
export type Fault = [text: string, severity: 'error' | 'warning'];

/** @param id is set if a control refers to the text as its description. The text is then not part of that control's label. */
export const faultView = ([text, severity]: Fault, id?: string): TemplateResult =>
  html`<small part="input-${severity}" class="fault ${severity}" id=${id ?? nothing} aria-hidden=${!!id}><bdi>${text}</bdi></small>`;
