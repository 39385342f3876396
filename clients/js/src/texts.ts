// Texts for shoppers. A problem's `detail` is written for developers, so it is never shown.
import { formatMoney } from './money.js';
import type { Problem, QuoteMessage } from './types.js';

const cartChanged = 'Your cart has changed. Check it and try again.';
const cartFull = 'Your cart is full. Remove something first.';

/**
 * The English texts, by problem type without `/problems/`, or by message code. The part after a dot names a special case.
 * `{name}` stands for that field of the problem or message.
 */
export const defaultTexts = {
  'general.error': 'Something went wrong. Try again.',
  'general.unavailable': 'The cart is unavailable. Try again in a moment.',
  'general.line': '{title}: {text}',

  'cart-expired': 'Your cart has expired.',
  'cart-merged': cartChanged,
  'cart-not-found': 'Your cart is empty or no longer available.',
  'cart-replaced': cartChanged,
  'checkout-closed': 'This checkout has ended. Go back to your cart.',
  'checkout-conflict': 'Your order has changed. Check it and try again.',
  'checkout-conflict.total': 'Your order has changed, so we did not start this payment. Check the items and the address. The total is {total}.',
  'checkout-not-found': 'We cannot find this order.',
  'command-expired': 'A change could not be saved in time. Check your cart.',
  'currency-mismatch': 'Sorry, that is not sold in this currency.',
  'customer-erased': 'This account has been deleted.',
  'line-item-not-found': 'That item is no longer in your cart.',
  'line-limit': cartFull,
  'login-changed': 'You have logged in on another page. Reload this one.',
  'payment-pending': 'An earlier payment for this cart is still in progress. Try again in a moment.',
  'payment-pending.processing': 'An earlier payment is still with your bank, which can take several days. You can order again once it has been processed.',
  'precondition-failed': cartChanged,
  'precondition-required': 'Wait for the total, and try again.',
  'quantity-limit': 'Sorry, that quantity is not available.',
  'size-limit': cartFull,
  unauthorized: 'Please log in again.',
  'validation-failed': 'Check what you entered, and try again.',
  'validation-failed.billing_address': 'Check your billing address.',
  'validation-failed.country': 'Choose a country.',
  'validation-failed.email': 'Enter a valid email address.',
  'validation-failed.line_item_ids': 'Choose at least one item.',
  'validation-failed.quantity': 'Enter a valid quantity.',
  'validation-failed.shipping_address': 'Check your shipping address.',
  'validation-failed.sku': 'Sorry, that is not for sale.',

  discount_exceeds_total: 'The discounts are worth more than your order. Add something.',
  'discount_exceeds_total.code': 'The code {discount_code} is worth more than your order. Remove it, or add something.',
  email_doubtful: 'Check your email address. It looks incomplete.',
  hold_unavailable: 'Sorry, that is sold out.',
  'hold_unavailable.code': 'The code {discount_code} has already been used. Remove it from your cart.',
  'hold_unavailable.code_pending': 'The code {discount_code} is being used in another payment. Remove it, or try again in a few minutes.',
  'hold_unavailable.few': 'Sorry, we have only {available} of those.',
  'hold_unavailable.pending': 'Other shoppers are paying for the last ones. Please try again in a few minutes.',
  not_for_sale: 'Sorry, that is no longer for sale.',
  price_changed: 'The price has changed.',
  'price_changed.amounts': 'The price has changed from {was} to {now}.',
  price_missing: 'Sorry, we have no price for that.',
  pricing_unavailable: 'We cannot calculate your total right now. Try again in a moment.',
  quantity_unavailable: 'Sorry, that quantity is not available.',
  'quantity_unavailable.max': 'Sorry, we have only {max_quantity} of those.',
  'quantity_unavailable.min': 'The minimum quantity is {min_quantity}.',
  'quantity_unavailable.one': 'Sorry, you can order only one of those.',
  'quantity_unavailable.sold_out': 'Sorry, that is sold out.',
  'quantity_unavailable.step': 'That is sold in multiples of {quantity_step}.',
  shipping_option_missing: 'Choose a shipping option.',
  shipping_option_unavailable: 'That shipping option is not available. Choose another.',
  'shipping_option_unavailable.replaced': 'That shipping option is not available, so we will use another.',
};

/** Replacements for `defaultTexts`, and texts for further problem types and the shop's own message codes. */
export type Texts = Partial<typeof defaultTexts> & Record<string, string | undefined>;

export interface TextOptions {
  texts?: Texts;
  /** Texts that take precedence over the English ones, but not over `texts`. */
  translation?: Texts;
  /** The locale of amounts. */
  locale?: string;
  /** The lines of the cart or checkout. A text about one of them then begins with its title. */
  lines?: { id?: string; sku: string; title?: string | null }[];
}

type Facts = Partial<QuoteMessage>;

/** Returns the special cases that apply to a message, most specific first. */
function casesOf(facts: Facts): string[] {
  const cases = {
    code_pending: facts.discount_code && facts.payments_pending,
    code: facts.discount_code,
    pending: facts.payments_pending,
    few: facts.available,
    sold_out: facts.max_quantity === 0,
    one: facts.max_quantity === 1,
    max: facts.max_quantity,
    min: facts.min_quantity,
    step: facts.quantity_step,
    amounts: facts.was && facts.now,
    replaced: facts.severity === 'warning',
  };
  return Object.entries(cases).filter(([, applies]) => applies).map(([name]) => name);
}

const keysOf = (name: string, cases: string[]): string[] => [...cases.map((special) => `${name}.${special}`), name];

/** Fills in the first text that exists. Any text of the shop beats a default, so a translation may omit special cases. */
export function render(keys: string[], fields: object, { texts = {}, translation = {}, locale }: TextOptions, defaults: Texts = defaultTexts): string | undefined {
  const candidates = [texts, translation, defaults].flatMap((table) => keys.map((key) => table[key]));
  const template = candidates.find((text) => typeof text === 'string');
  return template?.replace(/\{(\w+)\}/g, (_, name: string) => {
    const value = Reflect.get(fields, name);
    return value?.currency ? formatMoney(value, locale) : `${value ?? ''}`;
  });
}

function withTitle(text: string, { line_item_id }: Facts, options: TextOptions): string {
  const line = line_item_id && options.lines?.find(({ id }) => id === line_item_id);
  return line ? render(['general.line'], { title: line.title ?? line.sku, text }, options)! : text;
}

/** Reports whether a message is cartd's early warning about a sales limit. A shop may use the same code, but never `available`. */
export const isLimitWarning = ({ code, available }: QuoteMessage): boolean => code === 'sales_limit_exceeded' && available !== undefined;

/** Returns a quote's message as plain text for the shopper. A code that has no text keeps the shop's own `detail`. */
export function describeMessage(message: QuoteMessage, options: TextOptions = {}): string {
  // The early warning about a sales limit shares the texts of the rejection.
  const names = isLimitWarning(message) ? [message.code, 'hold_unavailable'] : [message.code];
  const text = render(names.flatMap((name) => keysOf(name, casesOf(message))), message, options);
  return withTitle(text ?? message.detail, message, options);
}

/** Returns the keys of a problem's texts. Holds and quantity rules share theirs with the corresponding messages. */
function problemKeys(problem: Problem): string[] {
  const name = problem.type?.replace('/problems/', '') ?? 'general.unavailable';
  const cases = casesOf(problem);
  if (name === 'hold-unavailable') return [name, ...keysOf('hold_unavailable', cases)];
  if (name === 'quantity-limit' && cases.length) return [...keysOf('quantity_unavailable', cases), name];
  if (problem.quote?.total) return keysOf(name, ['total']);
  const invalidFields = problem.errors?.[0]?.pointer.split('/') ?? [];
  return keysOf(name, invalidFields.reverse());
}

/** Returns a problem as plain text for the shopper. If a quote's error prevented a checkout, it describes that error. */
export function describeProblem(problem: Problem, options: TextOptions = {}): string {
  const { cart, quote, status = 0 } = problem;
  const obstacle = quote?.messages.find(({ severity }) => severity === 'error');
  if (obstacle) return describeMessage(obstacle, { ...options, lines: cart?.line_items ?? options.lines });

  const temporary = status >= 500 || status === 429;
  const specific = render(problemKeys(problem), { ...problem, total: quote?.total }, options);
  const text = specific ?? render([temporary ? 'general.unavailable' : 'general.error'], problem, options)!;
  return withTitle(text, problem, options);
}
