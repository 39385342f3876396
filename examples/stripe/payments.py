# shop/payments.py
import os
from contextlib import suppress

import stripe
from django.conf import settings
from django.urls import path
from stripe.checkout import Session

from shop.cartd import Json, endpoint
from shop.models import order_for

stripe.api_key = os.environ["STRIPE_SECRET_KEY"]
# cartd waits 10 s, and asks again by itself. By default, a silent Stripe would hold a worker for minutes.
stripe.default_http_client = stripe.RequestsClient(timeout=5)
stripe.max_network_retries = 0
UNCHARGEABLE = {"state": "failed", "message": "We cannot charge this amount."}


@endpoint
def payment(call: Json) -> Json:
    if call["action"] not in ("create", "status", "cancel", "refund"):
        return {}
    result = create(call) if call["action"] == "create" else act(call["action"], call["reference"])
    if result["state"] == "paid":
        result["order_id"] = str(order_for(call["checkout_id"]).pk)
    return result


def create(call: Json) -> Json:
    if not call["fields"].get("terms"):
        return {"state": "failed", "message": "Please accept the terms."}
    total = call["checkout"]["total"]
    amount = stripe_amount(total["amount"], total["currency"])
    if amount is None:
        return UNCHARGEABLE
    if amount == 0:
        return {"state": "paid", "reference": "free"}
    currency = total["currency"].lower()
    back = f"{settings.SHOP_URL}/?cartd_checkout={call['checkout_id']}"
    try:
        session = Session.create(
            mode="payment",
            line_items=[
                {
                    "price_data": {"currency": currency, "unit_amount": amount, "product_data": {"name": "Your order"}},
                    "quantity": 1,
                }
            ],
            metadata={"cartd_checkout": call["checkout_id"]},
            success_url=back,
            cancel_url=back,
        )
    except stripe.InvalidRequestError as error:
        if error.code in ("amount_too_small", "amount_too_large"):
            return UNCHARGEABLE
        raise
    return {"state": "open", "reference": session.id, "url": session.url}


def act(action: str, reference: str) -> Json:
    if reference == "free":
        return {"state": "paid" if action == "status" else "failed"}
    if action == "cancel":
        with suppress(stripe.InvalidRequestError):  # The page is already paid or expired.
            Session.expire(reference)
    session = Session.retrieve(reference, expand=["payment_intent"])
    if session.status == "open":
        return {"state": "open", "url": session.url}
    intent = session.payment_intent
    if not isinstance(intent, stripe.PaymentIntent):
        return {"state": "failed"}
    if action == "refund" and state_of(intent) == "paid":
        stripe.Refund.create(payment_intent=intent.id)  # Stripe never refunds more than was paid.
    return {"state": state_of(intent)}


def state_of(intent: stripe.PaymentIntent) -> str:
    if intent.status in ("canceled", "requires_payment_method"):
        return "failed"
    refunds = stripe.Refund.list(payment_intent=intent.id, limit=100).data
    refunding = any(refund.status in ("pending", "requires_action") for refund in refunds)
    if intent.status != "succeeded" or refunding:
        return "processing"
    refunded = sum(refund.amount for refund in refunds if refund.status == "succeeded")
    return "paid" if refunded < intent.amount else "failed"


def stripe_amount(amount: int, currency: str) -> int | None:
    """Converts ISO 4217's minor units to Stripe's. Returns None if Stripe cannot charge exactly that."""
    if currency in ("ISK", "UGX"):
        return amount * 100
    if currency == "MGA":
        return None if amount % 100 else amount // 100
    if currency in ("BHD", "JOD", "KWD", "OMR", "TND"):
        return None if amount % 10 else amount
    return amount


urlpatterns = [path("cartd/payment", payment)]
