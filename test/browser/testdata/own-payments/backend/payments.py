"""Takes a checkout to a paid order. Every function is safe to repeat, also after a crash."""

from contextlib import suppress

import cartd
import orders
import provider
from cartd import Json, Rejected
from provider import Payment

IN_PROGRESS = ("open", "processing")


def start(checkout: Json) -> Payment | None:
    """Returns the payment to send the shopper to, or None if the order is placed and there is nothing to pay."""
    path = f"/checkouts/{checkout['id']}"
    if checkout["state"] == "completed":
        return None
    free = checkout["total"] and checkout["total"]["amount"] == 0
    try:
        if free and checkout["state"] == "open":
            cartd.call("POST", f"{path}/complete", {"order_id": orders.number_of(checkout["id"])})
            return None
        attempt = cartd.call("POST", f"{path}/payments")
    except Rejected as error:
        # The shopper may have left the provider's page and changed the cart. That payment must end first.
        if error.type == "payment-pending" and abandon(error.problem["checkout_id"]):
            return start(checkout)
        if cartd.call("GET", path)["state"] == "completed":  # Another click was faster.
            return None
        raise

    # An earlier request's payment may have ended without the provider's webhook.
    payment = settle(attempt["reference"] or create(checkout, attempt))
    return payment if payment.status in IN_PROGRESS else start(cartd.call("GET", path))


def settle(payment_id: str) -> Payment:
    """Asks the provider how a payment has ended, and completes the checkout or fails the attempt."""
    payment = provider.retrieve(payment_id)
    if payment.status == "open" and read(payment.checkout_id)["state"] in ("completed", "cancelled"):
        return cancel(payment_id)  # It could only be refunded.
    return record(payment)


def resume(payment_id: str) -> Payment:
    """Settles a payment, and returns the one to tell its shopper about. A failure must not hide another payment."""
    payment = settle(payment_id)
    if payment.status not in ("declined", "canceled"):
        return payment
    current = read(payment.checkout_id)["payment"]["reference"]
    return settle(current) if current and current != payment.id else payment


def abandon(checkout_id: str) -> bool:
    """Ends a checkout's pending attempt, and reports whether it has ended. If it was paid, the order is placed."""
    checkout = read(checkout_id)
    attempt = checkout.get("payment")
    if not attempt or attempt["state"] != "pending":
        return True
    return cancel(attempt["reference"] or create(checkout, attempt)).status not in IN_PROGRESS


def handle_event(event: Json) -> None:
    """Handles a webhook. cartd repeats it until it succeeds, so no order is lost."""
    checkout = event["data"]
    if event["type"] == "checkout.completed":
        orders.save(checkout)
    elif event["type"] == "checkout.expired" and not abandon(checkout["id"]):
        raise RuntimeError("the payment has not ended yet")


def read(checkout_id: str) -> Json:
    return cartd.call("GET", f"/checkouts/{checkout_id}")


def create(checkout: Json, attempt: Json) -> str:
    """Creates the attempt's payment, and returns its id."""
    path = f"/checkouts/{checkout['id']}"
    number = attempt["attempt"]
    try:
        payment = provider.create(attempt["idempotency_key"], checkout["id"], number, checkout["total"])
    except Exception:
        # The attempt would block the cart. Without a reference, no shopper can have reached the payment.
        if not cartd.call("GET", path)["payment"]["reference"]:
            cartd.call("POST", f"{path}/payments/{number}/fail")
        raise
    cartd.call("PATCH", f"{path}/payments/{number}", {"reference": payment.id})
    return payment.id


def cancel(payment_id: str) -> Payment:
    provider.cancel(payment_id)
    payment = provider.retrieve(payment_id)
    # The provider has accepted the cancellation, but its status may lag.
    return record(payment._replace(status="canceled") if payment.status == "open" else payment)


def record(payment: Payment) -> Payment:
    """Brings the checkout in line with the payment's status, and returns the payment as it is afterward."""
    if payment.status in IN_PROGRESS:
        return payment
    if payment.status != "paid":
        with suppress(cartd.Closed):  # An order stays an order if staff refund it later.
            cartd.call("POST", f"/checkouts/{payment.checkout_id}/payments/{payment.attempt}/fail")
        return payment

    checkout = complete(payment)
    if not checkout:
        provider.refund(payment.id)
        return payment._replace(status="refunded")
    # If this payment was late, the shopper may have started another.
    for other in checkout.get("other_payments", []):
        if other["state"] == "cancelled":
            cancel(other["reference"])
    return payment


def complete(payment: Payment) -> Json | None:
    """Returns the checkout that the payment has bought, or None if it has bought nothing and never can."""
    path = f"/checkouts/{payment.checkout_id}"
    body = {"attempt": payment.attempt, "order_id": orders.number_of(payment.checkout_id)}
    try:
        return cartd.call("POST", f"{path}/complete", body)
    except Rejected as error:
        if error.problem.get("refund"):
            return None
        if error.type == "payment-pending":  # The other payment may yet fail, so make the rejection final.
            with suppress(cartd.Closed):
                cartd.call("POST", f"{path}/cancel")
            return complete(payment)
        checkout = cartd.call("GET", path)
        if checkout["payment"]["state"] == "completed" and checkout["payment"]["attempt"] == payment.attempt:
            return checkout  # It has another order number.
        raise
