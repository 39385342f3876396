"""Takes a checkout to a paid order. Every function is safe to repeat, also after a crash."""

import json

import cartd
import provider
from cartd import Json, Rejected
from database import query


def start(checkout: Json) -> provider.Payment | None:
    """Returns the payment to send the shopper to, or None if the order is placed and there is nothing to pay."""
    path = f"/checkouts/{checkout['id']}"
    if checkout["state"] == "completed":
        return None
    free = checkout["total"] and checkout["total"]["amount"] == 0
    try:
        if free and checkout["state"] == "open":
            cartd.call("POST", f"{path}/complete")
            return None
        attempt = cartd.call("POST", f"{path}/payments")
    except Rejected as error:
        # The shopper may have left the provider's page and changed the cart. That payment must end first.
        if error.type != "payment-pending" or not abandon(error.problem["checkout_id"]):
            raise
        return start(checkout)

    payment = payment_of(checkout, attempt)
    cartd.call("PATCH", f"{path}/payments/{payment.attempt}", {"reference": payment.id})
    return payment


def settle(payment_id: str) -> provider.Payment:
    """Asks the provider how a payment has ended, and completes the checkout or fails the attempt."""
    payment = provider.retrieve(payment_id)
    path = f"/checkouts/{payment.checkout_id}"
    if payment.status in ("declined", "canceled"):
        cartd.call("POST", f"{path}/payments/{payment.attempt}/fail")
    elif payment.status == "paid":
        try:
            cartd.call("POST", f"{path}/complete", {"attempt": payment.attempt})
        except Rejected as error:
            if error.type not in ("checkout-closed", "checkout-conflict"):
                raise
            provider.refund(payment.id)  # It can never buy anything, as when staff have canceled the checkout.
            return provider.retrieve(payment.id)
    return payment


def abandon(checkout_id: str) -> bool:
    """Ends a checkout's pending attempt, and reports whether it has ended. If it was paid, the order is placed."""
    checkout = cartd.call("GET", f"/checkouts/{checkout_id}")
    attempt = checkout.get("payment")
    if not attempt or attempt["state"] != "pending":
        return True
    payment_id = attempt["reference"] or payment_of(checkout, attempt).id
    provider.finish(payment_id, "canceled")
    return settle(payment_id).status in ("paid", "declined", "canceled")


def payment_of(checkout: Json, attempt: Json) -> provider.Payment:
    return provider.create(attempt["idempotency_key"], checkout["id"], attempt["attempt"], checkout["total"]["amount"])


def handle_event(event: Json) -> None:
    """Handles a webhook. cartd repeats it until it succeeds, so no order is lost."""
    checkout = event["data"]
    if event["type"] == "checkout.completed":
        query("INSERT OR IGNORE INTO orders VALUES (NULL, ?, ?)", checkout["id"], json.dumps(checkout))
    elif event["type"] == "checkout.expired" and not abandon(checkout["id"]):
        raise RuntimeError("the payment has not ended yet")
