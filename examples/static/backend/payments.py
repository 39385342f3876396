"""Answers cartd's payment requests. cartd decides when to look up, cancel or refund a payment."""

import logging
import os

import orders
import provider
from cartd import Json, settle
from provider import Payment

STATES = {"open": "open", "processing": "processing", "paid": "paid"}  # Any other payment holds no money.
FREE = "free"  # the reference for a total of zero


def handle(call: Json) -> Json:
    """Performs an action, and returns the payment's state after it."""
    action = call["action"]
    if action not in ("create", "status", "cancel", "refund"):
        return {}
    result = create(call) if action == "create" else act(action, call["reference"])
    if result["state"] == "paid":
        result["order_id"] = orders.number_of(call["checkout_id"])
    return result


def create(call: Json) -> Json:
    terms = call["fields"].get("terms")
    if not terms:
        return {"state": "failed", "message": "Please accept the terms of sale."}
    orders.record_terms(call["checkout_id"], terms)
    total = call["checkout"]["total"]
    if total["amount"] == 0:
        return {"state": "paid", "reference": FREE}
    return describe(provider.create(call["idempotency_key"], call["checkout_id"], call["attempt"], total))


def act(action: str, reference: str) -> Json:
    if reference == FREE:
        return {"state": "paid" if action == "status" else "failed"}
    if action == "cancel":
        provider.cancel(reference)
    elif action == "refund":
        provider.refund(reference)
    return describe(provider.retrieve(reference))


def describe(payment: Payment) -> Json:
    url = os.environ["SHOP_ORIGIN"] + payment.url
    return {"state": STATES.get(payment.status, "failed"), "reference": payment.id, "url": url}


def report_change(payment: Payment) -> None:
    """Has cartd check a payment, and tells staff if it is paid but unknown to cartd."""
    references = settle(payment.checkout_id)
    if payment.status == "paid" and payment.id not in references:
        # Never refund here. After a restore, you may have an order that cartd has lost.
        logging.error(
            "cartd does not know payment %s of checkout %s; look for its order", payment.id, payment.checkout_id
        )
