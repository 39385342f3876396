// This file continues the TypeScript example of docs/own-client.md.
declare const process: { env: Record<string, string> };

function expect<T>(step: string, got: T, want: T) {
  if (got !== want) throw Error(`${step}: got ${got}, want ${want}`);
}

const guestCart = { cart_id: created.data.id };
let context = contextOf(added);
const writeHeaders = () => ({ "Cart-Context": context!, "Idempotency-Key": crypto.randomUUID() });

// Change the line in each way.
const line = { ...guestCart, line_item_id: added.data.line_items[0].id };
const patches: [cartd.LineItemPatch, number][] = [[{ quantity: 5 }, 5], [{ quantity_delta: -1 }, 4], [{ metadata: { gift: "yes" } }, 4]];
for (const [body, want] of patches) {
  const updated = await cartd.updateLineItem({ ...guest, path: line, headers: writeHeaders(), body });
  expect(JSON.stringify(body), updated.data.total_quantity, want);
  context = contextOf(updated);
}

// Send a batch, and retry it.
const operations: cartd.Operation[] = [{ type: "decrement", sku: "MUG" }, { type: "add", sku: "TEAPOT" }];
const batch = { ...guest, path: guestCart, headers: writeHeaders(), body: { operations } };
await cartd.applyOperations(batch);
context = contextOf(await cartd.applyOperations(batch));

// Log in.
const customer = caller({ Authorization: process.env.LOGIN });
const merged = await cartd.mergeCart({ ...customer, body: { ...guestCart, token: created.data.token, cart_context: context } });
expect("merge", merged.data.total_quantity, 4);
const gone = await cartd.getCart({ ...guest, path: guestCart, throwOnError: false });
expect("the guest's cart", gone.error?.type, "/problems/cart-merged");

// The shop's server reaches that cart only if it names the customer.
const asShopper = { Authorization: `Shopper ${process.env.API_KEY}` };
const query = { currency: "EUR" };
const named = await cartd.getMyCart({ ...caller({ ...asShopper, "Cart-Customer": "anna" }), query });
expect("the customer's cart", named.data.id, merged.data.id);
const unnamed = await cartd.getMyCart({ ...caller(asShopper), query, throwOnError: false });
expect("a visitor's cart", unnamed.error?.status, 403);

// Check out.
const path = { cart_id: merged.data.id };
const quoted = await cartd.quoteCart({ ...customer, path, headers: { "Cart-Context": contextOf(merged) } });
context = contextOf(quoted);
const { id, total } = quoted.data.quote;
const opened = await cartd.openCheckout({ ...customer, path, headers: writeHeaders(), body: { quote_id: id, expected_total: total } });

const shop = caller({ Authorization: `Bearer ${process.env.API_KEY}` });
const completed = await cartd.completeCheckout({ ...shop, path: { checkout_id: opened.data.id }, body: { order_id: "A-1" } });
expect("completion", completed.data.state, "completed");
