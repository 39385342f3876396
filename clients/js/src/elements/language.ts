// Everything that the elements say, in the page's language.
import { formatMoney } from '../money.js';
import { render, type Texts } from '../texts.js';
import type { Money } from '../types.js';

/** The English labels. The `texts` option replaces them, under their name with the prefix `label.`. */
export const defaultLabels = {
  add: 'Add to cart',
  added: 'Added to your cart',
  sold_out: 'Sold out',
  not_for_sale: 'Not available',
  in_payment: 'Other shoppers are paying for the last ones.',
  count: 'Items in your cart: {count}',

  cart: 'Your cart',
  close: 'Close',
  empty: 'Your cart is empty.',
  continue: 'Continue shopping',
  offline: 'We cannot reach the shop. Your changes will be saved when the connection returns.',
  cart_unreachable: 'We cannot reach your cart right now. We will keep trying for a few minutes, and otherwise start a new one.',
  storage_stalled: 'Your browser is slow to update your cart. If this continues, close other tabs of this shop.',
  reload: 'Reload',
  refused: '{text} ({name})',
  link_invalid: 'This link no longer works.',
  link_merged: 'The cart of this link now belongs to an account. Log in to see it.',
  link_used: 'The products of this link have already been ordered or removed.',

  quantity: 'Quantity of {name}',
  increase: 'Increase quantity of {name}',
  decrease: 'Decrease quantity of {name}',
  remove: 'Remove',
  remove_named: 'Remove {name}',
  removed: '{name} was removed.',
  list_price: 'Regular price',
  each: '{price} each',
  save: 'Save for later',
  saved: 'Saved for later',
  unsave: 'Move to cart',

  code: 'Discount code',
  apply: 'Apply',
  code_added: 'We have added your code. Check the total before you pay.',

  details: 'Your details',
  optional: '{name} (optional)',
  required: 'This field is required.',
  too_long: 'This is too long. Use at most {max} characters.',
  other: 'Other',
  other_named: '{name} (other)',
  email: 'Email',
  name: 'Full name',
  company: 'Company',
  tax_id: 'Tax ID',
  line1: 'Address',
  line2: 'Apartment or floor',
  postal_code: 'Postal code',
  'postal_code.eircode': 'Eircode',
  'postal_code.pin': 'PIN code',
  'postal_code.zip': 'ZIP code',
  postal_code_doubtful: 'This code looks wrong. If it is right, you can continue.',
  city: 'City',
  'city.district': 'District',
  'city.suburb': 'Suburb',
  region: 'State',
  'region.area': 'Region',
  'region.county': 'County',
  'region.department': 'Department',
  'region.emirate': 'Emirate',
  'region.island': 'Island',
  'region.parish': 'Parish',
  'region.prefecture': 'Prefecture',
  'region.province': 'Province',
  country: 'Country',
  phone: 'Phone',
  note: 'Order note',
  separate_billing: 'Use a separate billing address',
  billing: 'Billing address',
  shipping: 'Shipping',
  choose_shipping: 'Choose a shipping option.',
  free: 'Free',

  subtotal: 'Subtotal',
  included: 'Includes {name}',
  total: 'Total',
  estimate: 'Estimated total',
  total_later: 'You will see your total before you pay.',
  total_pending: 'We are calculating your total. It will appear in a moment.',
  total_ready: 'Your total is ready. Check it, and then continue.',
  update_total: 'Update the total',
  checkout: 'Check out',
  'checkout.heading': 'Checkout',
  pay: 'Continue to payment',
  paying: 'One moment…',

  payment_unavailable: 'We cannot start the payment right now. Try again in a moment.',
  payment_limit: 'There have been too many payment attempts. Try again later.',
  payment_failed: 'The payment did not go through. You can try again.',
  payment_closed: 'This checkout has expired or was canceled, or one of its products is no longer available. No order was placed. Any payment for it will be refunded.',
  payment_replaced: 'Another order was placed from this cart. Any second payment will be refunded.',
  payment_waiting: 'Checking your payment…',
  payment_unconfirmed: 'Your payment is not confirmed yet',
  payment_unknown: 'We cannot show this order here',
  payment_promise: 'If you have paid, your order will be confirmed. You do not need to pay again.',
  payment_open: 'Your payment is not finished',
  continue_payment: 'Continue payment',
  check_again: 'Check again',
  back: 'Back to cart',
  order: 'Your order',
  thanks: 'Thank you for your order',
  order_number: 'Order number:',
};

export type Label = keyof typeof defaultLabels;

const english = Object.fromEntries(Object.entries(defaultLabels).map(([name, text]) => [`label.${name}`, text]));

/** The languages in web/static/languages. */
export const translated = ['de', 'es', 'fr', 'it', 'ja', 'nl', 'pl', 'pt'];

export interface LanguageOptions {
  /** The language of the texts, such as `de`, or `auto` for the page's `lang`. It defaults to English. */
  language?: string;
  /** The locale of amounts and country names. It defaults to the page's `lang`, unless `language` names another language. */
  locale?: string;
  /** Replaces labels, and the texts for problems and messages. */
  texts?: Texts;
}

/** Returns a locale that Intl accepts. Pages often have no `lang`, or one such as `de_DE`. */
function validLocale(tag: string): string {
  try {
    return Intl.getCanonicalLocales(tag.replaceAll('_', '-'))[0];
  } catch {
    return 'en';
  }
}

/** It also serves as the options of `describeProblem` and `describeMessage`. */
export class Language {
  readonly texts: Texts;
  readonly locale: string;
  /** The language of the translation to load, if any. */
  readonly code?: string;
  translation?: Texts;

  constructor({ texts, locale, language }: LanguageOptions) {
    const page = validLocale(document.documentElement.lang);
    const wanted = language && language !== 'auto' ? validLocale(language) : page;
    const [code] = wanted.split('-');
    this.texts = texts ?? {};
    this.locale = validLocale(locale ?? (page.startsWith(wanted) ? page : wanted));
    if (language && translated.includes(code)) this.code = code;
  }

  /** @param variant names a special case, which falls back to the plain label */
  label = (name: Label, values: Record<string, string | number> = {}, variant = ''): string =>
    render([`label.${name}.${variant}`, `label.${name}`], values, this, english)!;

  /** Reports whether the page has translated the labels itself, but not the text `key`. */
  lacks = (key: string): boolean => {
    const hasOwnLabels = Object.keys(this.texts).some((name) => name.startsWith('label.'));
    const isEnglish = /^en\b/.test(this.locale);
    return hasOwnLabels && !isEnglish && (this.texts[key] ?? this.translation?.[key]) === undefined;
  };

  /** Returns the page's translation of a text from the shop's catalog or quote endpoint, which do not know its language. */
  shopText = (text: string): string => this.texts[`shop.${text}`] ?? text;

  money = (amount?: Money | null): string => formatMoney(amount, this.locale);
}
