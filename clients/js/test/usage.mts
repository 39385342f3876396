// This program must compile against the installed package.
import { openCart, type Problem } from 'cartd-client';
import { catalogEndpoint, paymentEndpoint, quoteEndpoint, type CartHandler, type HoldInput, type PaymentProvider } from 'cartd-client/server';
import { openCart as openShopCart } from 'cartd-client/shop';
import { createCartStore } from 'cartd-client/store';
import { formatMoney, notSavedForLater, savedForLater } from 'cartd-client/ui';
import { createStore } from 'idb-keyval';

const cart = await openCart({ url: '', currency: 'EUR', store: createStore('shop', 'carts') });
await openCart({ url: '', key: cart.key, store: new Map() });
await cart.add({ sku: 'MUG' });
await cart.set(cart.current.line_items[0], 5);
cart.addEventListener('change', () => cart.current.subtotal.amount satisfies number);
cart.addEventListener('refused', ({ detail }) => detail.problem.type === '/problems/quantity-limit');

const customerCart = await openShopCart({ url: '', currency: 'EUR', credentials: async () => ({ Authorization: 'Bearer …' }) });
(await customerCart.logIn())?.line_items[0].came satisfies number | undefined;
(await customerCart.checkout()).subtotal.amount satisfies number;

await customerCart.add({ ...cart.current.line_items[0], quantity: 1 }, { preview: { title: 'Mug' } });
await customerCart.update({ email: null, shipping_address: { country: 'DE' } });
await customerCart.checkout({ quote_id: customerCart.currentQuote?.id });
(await customerCart.checkout({ expected_total: (await customerCart.quote())?.total })).total?.amount satisfies number | undefined;

await Promise.all([{ sku: 'MUG' }].map(cart.add));
document.body.onclick = customerCart.checkout;
document.body.onclick = customerCart.quote;

// @ts-expect-error: an item needs a SKU
await cart.add({ quantity: 1 });
// @ts-expect-error: there is no such problem
'/problems/misspelt' satisfies Problem['type'];

catalogEndpoint(() => ({ items: [{ sku: 'SHOE', unit_price: 9900, sales_limit: 10 }] }));
const holds: HoldInput[] = [{ key: 'code:ONCE', quantity: 1, limit: 1, discount_code: 'ONCE' }];
quoteEndpoint(() => ({ adjustments: [], holds }));

declare const carts: CartHandler;
declare const provider: PaymentProvider;
const result = await carts.pay((await carts.checkout({ holds })).id, provider);
if (result.status === 'unavailable') result.problem.payments_pending satisfies boolean | undefined;

quoteEndpoint(({ cart }) => ({
  prices: cart.line_items.filter((line) => !line.back_end_price).map(({ id }) => ({ line_item_id: id, unit_price: 1200 })),
  adjustments: cart.billing_address?.tax_id ? [] : [{ type: 'tax', label: 'VAT', amount: 228, metadata: { rate: '19' } }],
}));

(await customerCart.payCheckout('id', { fields: { terms: 'on' } })).url satisfies string | undefined;
(await carts.settleCheckout('id'))?.checkout.order_id satisfies string | null | undefined;
paymentEndpoint({
  create: async ({ amount, fields }) => (fields.terms ? { state: 'open', reference: 'cs_1', url: `https://bank.example/${amount}` } : { state: 'failed' }),
  status: ({ reference }) => ({ state: 'paid', order_id: reference.toUpperCase() }),
  cancel: async () => ({ state: 'failed' }),
  // @ts-expect-error: a response needs a state
  refund: () => ({}),
});

const store = createCartStore({ url: '/api/cart', initial: await carts.snapshot(), select: notSavedForLater });
store.subscribe(({ total }) => formatMoney(total));
await store.updateLine(store.get().lines[0], savedForLater(true));
document.body.onsubmit = store.submit;
document.body.onclick = store.requestQuote;
