"""Tests the back end against real nodes, also with the payment scenarios of the helpers for Go and JavaScript.

api/shop/scenarios_test.go describes the scenarios. test/browser/static_backend_test.go sets the environment.
"""

import json
import os
import secrets
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from unittest.mock import patch
from urllib.request import Request, urlopen

import cartd
import database
import orders
import payments
import provider
from cartd import Json, Rejected
from database import query
from payments import read

SCENARIOS = json.loads((Path(__file__).parents[5] / "api/shop/testdata/payments.json").read_text())

# The provider's names for the scenarios' states. On a hosted page, a decline is as final as a cancellation.
TO_PROVIDER = {"action-required": "open"}
FROM_PROVIDER = {"open": "action-required", "declined": "canceled"}

OTHER_BEHAVIOR = {
    "a declined payment that cannot be canceled keeps its attempt",  # A decline needs no cancellation.
    "an attempt without a payment is in progress for a minute",  # No shopper returns without a payment.
    "an accepted cancellation counts if the status is unavailable",  # The example fails, and is called again.
}


def applies(scenario: Json) -> bool:
    """With a redirect, the shop neither confirms nor captures a payment. Nor does it have a payment endpoint."""
    return scenario["name"] not in OTHER_BEHAVIOR and not any(
        step.get("card") in ("authorized", "unpaid") or "confirm" in step.get("provider", {}) or step["do"] == "manage"
        for step in scenario["steps"]
    )


def open_checkouts(names: list[str], scenario: Json, hold_key: str = "") -> dict[str, str]:
    """Creates a cart, and opens a checkout for each name. Before each, it adds a mug."""
    price = scenario.get("price", 1400)
    mug = {"sku": "MUG", "unit_price": None if price is None else {"amount": price, "currency": "SEK"}}
    path = "/carts/" + cartd.call("POST", "/carts", {"currency": "SEK"})["id"]
    ids = {}
    for name in names:
        [line] = cartd.call("POST", f"{path}/line-items", mug)["line_items"]
        with urlopen(Request(f"{cartd.URL}/v1{path}", headers={"Authorization": f"Bearer {cartd.API_KEY}"})) as cart:
            context = {"Cart-Context": cart.headers["Cart-Context"]}
        holds = {
            "line": {"key": hold_key, "quantity": line["quantity"], "limit": 2, "line_item_id": line["id"]},
            "code": {"key": hold_key, "quantity": 1, "limit": 1, "discount_code": "ONCE"},
        }
        body = {"holds": [holds[scenario["hold"]]]} if "hold" in scenario else None
        ids[name] = cartd.call("POST", f"{path}/checkout", body, context)["id"]
    return ids


def all_payments() -> list[provider.Payment]:
    [ids] = query("SELECT json_group_array(id) FROM (SELECT id FROM payments ORDER BY rowid)")
    return [provider.retrieve(payment_id) for payment_id in json.loads(ids)]


def statuses() -> list[str]:
    return [FROM_PROVIDER.get(payment.status, payment.status) for payment in all_payments()]


def change(payment_id: str, state: str) -> None:
    query("UPDATE payments SET status = ? WHERE id = ?", TO_PROVIDER.get(state, state), payment_id)


def replacement(effect: Json, payment_id: str, *_: object) -> None:
    if "to" in effect:
        change(payment_id, effect["to"])
    if effect.get("fails"):
        raise ConnectionError("no response")


def outcome(checkout_id: str, payment: provider.Payment | None = None) -> str:
    """Returns the helpers' name for what the shopper is told."""
    names = {"paid": "completed", "open": "action-required", "refunded": "closed"}
    if payment and payment.status != "canceled":
        return names.get(payment.status, payment.status)
    checkout = read(checkout_id)
    if checkout["state"] == "completed":
        return "completed"
    if (checkout.get("payment") or {}).get("state") == "pending":
        return "processing"
    return "unpaid" if checkout["state"] == "open" else "closed"


def pay(step: Json, checkout_id: str) -> str:
    if "times" not in step:
        payments.abandon(checkout_id)  # Otherwise the shopper would return to the same page, and not to a new payment.
    payment = payments.start(read(checkout_id))
    if not payment:
        return "completed"
    if "beforeConfirm" in step:
        call(step["beforeConfirm"], checkout_id)
    provider.finish(payment.id, "open" if step["card"] == "action-required" else step["card"])
    return outcome(checkout_id, payments.resume(payment.id))


def call(step: Json, checkout_id: str) -> str:
    try:
        if step["do"] == "pay":
            return pay(step, checkout_id)
        if step["do"] == "cancel":
            return outcome(checkout_id) if payments.abandon(checkout_id) else "processing"
        if step["do"] == "webhook":
            return outcome(checkout_id, payments.resume(all_payments()[step["payment"] - 1].id))
        own = [payment for payment in all_payments() if payment.checkout_id == checkout_id]
        return outcome(checkout_id, payments.resume(own[-1].id) if own else None)
    except Rejected as error:
        names = {"hold-unavailable": "unavailable", "payment-pending": "processing"}
        return names.get(error.type, "closed" if error.problem["status"] == 409 else "error")
    except ConnectionError:
        return "error"


def setUpModule() -> None:
    database.create_tables()


class Scenarios(unittest.TestCase):
    def test_scenarios(self) -> None:
        chosen = list(filter(applies, SCENARIOS))
        print(f"{len(chosen)} of {len(SCENARIOS)} scenarios apply")
        self.assertGreater(len(chosen), len(SCENARIOS) / 2)
        for scenario in chosen:
            expires = any(step["do"] == "expire" for step in scenario["steps"])
            url = os.environ["EXPIRING_URL"] if expires else cartd.URL
            with self.subTest(scenario["name"]), patch("cartd.URL", url):
                self.play(scenario)

    def play(self, scenario: Json) -> None:
        query("DELETE FROM payments")
        hold_key = secrets.token_hex()
        ids = open_checkouts(["first", "second"], scenario, hold_key)
        if "hold" in scenario:
            ids |= open_checkouts(["rival"], scenario, hold_key)
        for step in scenario["steps"]:
            checkout_id = ids[step.get("checkout", "first")]
            self.perform(step, checkout_id)
            if "payments" in step:
                self.assertEqual(statuses(), step["payments"], step)
            if "attempt" in step:
                self.assertEqual((read(checkout_id).get("payment") or {}).get("state", "none"), step["attempt"], step)

        self.assertEqual(statuses(), scenario.get("payments", []))
        for name, checkout_id in ids.items():
            checkout = read(checkout_id)
            attempt = checkout.get("payment") or {}
            self.assertEqual(checkout["state"] == "completed", name == scenario.get("sold"), name)
            self.assertNotEqual(attempt.get("state"), "pending")
            if attempt.get("state") == "completed":
                payment = provider.retrieve(attempt["reference"])
                self.assertEqual(payment.status, "paid")
                self.assertEqual({"amount": payment.amount, "currency": payment.currency}, checkout["total"])

    def perform(self, step: Json, checkout_id: str) -> None:
        if step["do"] == "change":
            change(all_payments()[step["payment"] - 1].id, step["to"])
        elif step["do"] == "post":
            cartd.call("POST", f"/checkouts/{checkout_id}{step['path']}", step.get("body"))
        elif step["do"] == "expire":
            while read(checkout_id)["state"] == "open":
                time.sleep(0.1)
        elif step["do"] != "wait":  # The example has no timers.
            times = step.get("times", 1)
            with ExitStack() as patches, ThreadPoolExecutor(times) as clicks:
                for method, effect in step.get("provider", {}).items():
                    patches.enter_context(patch.object(provider, method, partial(replacement, effect)))
                results = list(clicks.map(partial(call, step), [checkout_id] * times))
            self.assertEqual(results, [step["want"]] * times, step)
            if step["want"] == "completed":
                self.assertEqual(read(checkout_id)["order_id"], step.get("orderId", orders.number_of(checkout_id)))


class Payments(unittest.TestCase):
    def setUp(self) -> None:
        self.checkout = read(open_checkouts(["first"], {})["first"])
        payment = payments.start(self.checkout)
        assert payment
        self.payment = payment

    def test_open_payment_is_reused(self) -> None:
        self.assertEqual(payments.start(self.checkout), self.payment)

    def test_shopper_is_not_sent_to_a_payment_that_has_ended(self) -> None:
        provider.finish(self.payment.id, "declined")
        second = payments.start(self.checkout)
        assert second
        self.assertEqual((second.attempt, second.status), (2, "open"))
        provider.finish(second.id, "paid")
        self.assertIsNone(payments.start(self.checkout))

    def test_refund_at_the_provider_ends_the_attempt(self) -> None:
        change(self.payment.id, "refunded")
        payments.settle(self.payment.id)
        self.assertEqual(read(self.checkout["id"])["payment"]["state"], "failed")

    def test_changing_order_numbers_cause_no_refund(self) -> None:
        provider.finish(self.payment.id, "paid")
        with patch("orders.number_of", side_effect=["A", "B"]):
            payments.settle(self.payment.id)
            payments.settle(self.payment.id)
        self.assertEqual(provider.retrieve(self.payment.id).status, "paid")
