// The shop's rules for quantity prices, discounts, shipping and tax. Amounts are in cents, and prices include VAT.
import type { Cart, QuoteResponse } from 'cartd-client/server';

export const countries = [
  { code: 'DE', name: 'Germany', vat: 19 },
  { code: 'FR', name: 'France', vat: 20 },
  { code: 'NL', name: 'Netherlands', vat: 21 },
];

export const shippingOptions = [
  { id: 'standard', label: 'Standard shipping', amount: 490 },
  { id: 'express', label: 'Express shipping', amount: 1200 },
];

export function price(cart: Cart): QuoteResponse {
  const adjustments: QuoteResponse['adjustments'] = [];
  const messages: QuoteResponse['messages'] = [];
  const holds: QuoteResponse['holds'] = [];
  const prices: QuoteResponse['prices'] = [];

  let subtotal = cart.subtotal.amount;
  for (const { id, quantity, unit_price, back_end_price } of cart.line_items) {
    if (quantity < 4 || !unit_price || back_end_price) continue;
    const reduction = Math.round(unit_price.amount * 0.15);
    prices.push({ line_item_id: id, unit_price: unit_price.amount - reduction });
    subtotal -= quantity * reduction;
  }

  const welcome = cart.discount_codes.find((code) => code.toUpperCase() === 'WELCOME10');
  if (welcome) adjustments.push({ type: 'discount', label: 'Welcome, 10% off', amount: -Math.round(subtotal / 10), discount_code: welcome });
  const firstCup = cart.discount_codes.find((code) => code.toUpperCase() === 'FIRSTCUP');
  if (firstCup) {
    adjustments.push({ type: 'discount', label: 'First cup, 20% off', amount: -Math.round(subtotal / 5), discount_code: firstCup });
    // Only one order can ever use this code. cartd compares keys exactly, so the key does not follow the shopper's spelling.
    holds.push({ key: 'code:FIRSTCUP', quantity: 1, limit: 1, discount_code: firstCup });
  }
  for (const code of cart.discount_codes.filter((code) => code !== welcome && code !== firstCup)) {
    messages.push({ code: 'discount_code_invalid', severity: 'info', discount_code: code, detail: `The code ${code} gives no discount.` });
  }

  const shipping = shippingOptions.find(({ id }) => id === cart.shipping_option);
  if (shipping) adjustments.push({ type: 'shipping', label: shipping.label, amount: shipping.amount });

  const address = cart.shipping_address;
  const country = countries.find(({ code }) => code === address?.country);
  if (country) {
    const gross = adjustments.reduce((sum, { amount }) => sum + amount, subtotal);
    const amount = Math.round((gross * country.vat) / (100 + country.vat));
    adjustments.push({ type: 'tax', label: `VAT ${country.vat}%`, amount, included: true, metadata: { rate: `${country.vat}` } });
  }

  // An error keeps the checkout from opening.
  if (!(cart.email && shipping && country && address?.name && address.line1 && address.postal_code && address.city)) {
    messages.push({ code: 'delivery_missing', severity: 'error', detail: 'Enter your email and address, and choose a shipping option.' });
  }
  return { prices, adjustments, shipping_options: shippingOptions, messages, holds };
}
