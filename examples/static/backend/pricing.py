"""Answers cartd's quote requests. All amounts are in euro cents."""

from cartd import Json

CURRENCY = "EUR"
STANDARD_SHIPPING = {"DE": 490, "AT": 890, "FR": 890, "NL": 890}
EXPRESS_SHIPPING = 1500
FREE_SHIPPING_FROM = 6000
DISCOUNT_CODE = "WELCOME10"
SIZES = ("Small", "Large")


def quote(cart: Json) -> Json:
    # Shoppers choose their cart's currency, and the products file may have prices in several.
    if cart["currency"] != CURRENCY:
        return {"messages": [error("currency_unsupported", "We sell only in euros.")]}

    # A products file accepts any options. Sizes with their own price or stock need a SKU each instead.
    sizes = [line.get("options", {}).get("size") for line in cart["line_items"]]
    if any(size and size not in SIZES for size in sizes):
        return {"messages": [error("size_unknown", "We do not have that size.")]}

    prices = []
    subtotal = 0
    for line in cart["line_items"]:
        price = line["unit_price"]["amount"] if line["unit_price"] else 0
        has_catalog_price = line["unit_price"] and not line.get("back_end_price")
        if line["sku"] == "SENCHA" and line["quantity"] >= 3 and has_catalog_price:
            price = min(price, 800)  # A sale price may be lower still.
            prices.append({"line_item_id": line["id"], "unit_price": price})
        subtotal += price * line["quantity"]

    response: Json = {"prices": prices, "adjustments": [], "messages": []}
    add_discount(response, cart, subtotal)
    add_shipping(response, cart, subtotal)
    return response


def add_discount(response: Json, cart: Json, subtotal: int) -> None:
    if any(code.upper() == DISCOUNT_CODE for code in cart["discount_codes"]):
        response["adjustments"].append({"type": "discount", "label": "Welcome discount", "amount": -(subtotal // 10)})
    for code in cart["discount_codes"]:
        if code.upper() != DISCOUNT_CODE:
            warning = {"code": "code_unknown", "severity": "warning", "detail": f"We do not know the code {code}."}
            response["messages"].append({**warning, "discount_code": code})


def add_shipping(response: Json, cart: Json, subtotal: int) -> None:
    """Adds the options and the charge. An error keeps the checkout from opening, whatever the page has checked."""
    address = cart.get("shipping_address") or {}
    complete = cart["email"] and all(address.get(field) for field in ("name", "line1", "postal_code", "city"))
    if not complete or address["country"] not in STANDARD_SHIPPING:
        response["messages"].append(error("address_missing", "Enter your details to see the shipping options."))
        return

    standard = 0 if subtotal >= FREE_SHIPPING_FROM else STANDARD_SHIPPING[address["country"]]
    response["shipping_options"] = [
        {"id": "standard", "label": "Standard, 3 to 5 days", "amount": standard},
        {"id": "express", "label": "Express, next day", "amount": EXPRESS_SHIPPING},
    ]
    for option in response["shipping_options"]:
        if option["id"] == cart.get("shipping_option"):
            response["adjustments"].append({"type": "shipping", "label": "Shipping", "amount": option["amount"]})
            return
    response["messages"].append(error("shipping_missing", "Choose a shipping option."))


def error(code: str, detail: str) -> Json:
    return {"code": code, "severity": "error", "detail": detail}
