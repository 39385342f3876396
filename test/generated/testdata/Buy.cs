// This file continues the C# example of docs/own-client.md.
void Expect<T>(string step, T got, T want)
{
    if (!Equals(got, want)) throw new Exception($"{step}: got {got}, want {want}");
}

string NewKey() => Guid.NewGuid().ToString();

var guestCart = created.Result.Id;
var context = ContextOf(added);

// Change the line in each way.
var line = added.Result.Line_items.Single().Id;
(LineItemPatch, long)[] patches = [
    (new() { Quantity = 5 }, 5),
    (new() { Quantity_delta = -1 }, 4),
    (new() { Metadata = new() { ["gift"] = "yes" } }, 4),
    (new() { Quantity = 0 }, 0),
];
foreach (var (patch, want) in patches)
{
    var updated = await guest.UpdateLineItemAsync(cart_id: guestCart, line_item_id: line, cart_Context: context, idempotency_Key: NewKey(), body: patch);
    Expect("update", updated.Result.Total_quantity, want);
    context = ContextOf(updated);
}

// Send a batch with every type of operation, and retry it.
var batch = new OperationBatch
{
    Operations = [
        new() { Type = OperationType.Clear },
        new() { Type = OperationType.Set, Sku = "MUG", Quantity = 4 },
        new() { Type = OperationType.Decrement, Line_item_id = line },
        new() { Type = OperationType.Add, Sku = "TEAPOT", Operation_id = Guid.NewGuid() },
        new() { Type = OperationType.Add, Sku = "SAMOVAR" },
        new() { Type = OperationType.Remove, Sku = "SAMOVAR" },
    ],
};
var once = NewKey();
await guest.ApplyOperationsAsync(cart_id: guestCart, cart_Context: context, idempotency_Key: once, body: batch);
context = ContextOf(await guest.ApplyOperationsAsync(cart_id: guestCart, cart_Context: context, idempotency_Key: once, body: batch));

// A property that is not set must not delete its field.
await guest.UpdateCartAsync(cart_id: guestCart, body: new() { Note = "Ring twice" });
var edited = await guest.UpdateCartAsync(cart_id: guestCart, body: new() { Email = "anna@shop.example" });
Expect("note", edited.Result.Note, "Ring twice");

// Log in.
var customer = Caller(("Authorization", Environment.GetEnvironmentVariable("LOGIN")!));
var merged = await customer.MergeCartAsync(body: new() { Cart_id = guestCart, Token = created.Result.Token, Cart_context = context });
Expect("merge", merged.Result.Total_quantity, 4);
try
{
    await guest.GetCartAsync(cart_id: guestCart);
    throw new Exception("the guest's cart is still readable");
}
catch (ApiException<Problem> gone)
{
    Expect("the guest's cart", gone.Result.Type, "/problems/cart-merged");
}

// Check out.
var quoted = await customer.QuoteCartAsync(cart_id: merged.Result.Id, cart_Context: ContextOf(merged));
var shown = new CheckoutCreate { Quote_id = quoted.Result.Quote.Id, Expected_total = quoted.Result.Quote.Total };
var opened = await customer.OpenCheckoutAsync(cart_id: merged.Result.Id, cart_Context: ContextOf(quoted), idempotency_Key: NewKey(), body: shown);

var shop = Caller(("Authorization", "Bearer " + Environment.GetEnvironmentVariable("API_KEY")));
var completed = await shop.CompleteCheckoutAsync(checkout_id: opened.Result.Id, body: new() { Order_id = "A-1" });
Expect("completion", completed.Result.State, CheckoutState.Completed);
