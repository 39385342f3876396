"""Tests the parts of the back end that need no node. test/browser/static_backend_test.go sets the environment."""

import json
import os
import secrets
import socket
import time
import unittest
from email.message import Message
from io import StringIO
from tempfile import TemporaryDirectory
from unittest.mock import Mock, patch
from urllib.error import HTTPError

import database
import orders
import payments
import pricing
import provider
import server
from cartd import Json
from database import query


class Payments(unittest.TestCase):
    def setUp(self) -> None:
        database.create_tables()

    def create(self, amount: int = 1400, terms: str = "v1") -> Json:
        self.call = {"checkout_id": secrets.token_hex(), "attempt": 1, "idempotency_key": secrets.token_hex()}
        checkout = {"total": {"amount": amount, "currency": "EUR"}}
        return payments.handle({**self.call, "action": "create", "checkout": checkout, "fields": {"terms": terms}})

    def states(self, reference: str) -> str:
        calls = [{**self.call, "action": action, "reference": reference} for action in ("status", "cancel", "refund")]
        return " ".join(payments.handle(call)["state"] for call in calls * 2)

    def test_states(self) -> None:
        expected: dict[provider.Status, str] = {
            "open": "open failed failed failed failed failed",
            "declined": "failed failed failed failed failed failed",
            "processing": "processing processing processing processing processing processing",
            "paid": "paid paid failed failed failed failed",
        }
        for status, states in expected.items():
            reference = self.create()["reference"]
            provider.finish(reference, status)
            self.assertEqual(self.states(reference), states, status)

    def test_total_of_zero_needs_no_provider(self) -> None:
        created = self.create(amount=0)
        self.assertEqual(
            (created["state"], created["order_id"]), ("paid", orders.number_of(str(self.call["checkout_id"])))
        )
        self.assertEqual(self.states(created["reference"]), "paid failed failed paid failed failed")

    def test_terms_are_required(self) -> None:
        self.assertEqual([self.create(amount, terms="")["state"] for amount in (0, 1400)], ["failed", "failed"])

    def test_unknown_action_does_nothing(self) -> None:
        self.assertEqual(payments.handle({"action": "check"}), {})

    def test_bank_does_not_wait_for_a_stalled_settle(self) -> None:
        reference = self.create()["reference"]
        request = Mock(payment_id=lambda: reference, form=lambda: {"pay": "yes"})
        with socket.create_server(("127.0.0.1", 0)) as silent_node:
            url = f"http://127.0.0.1:{silent_node.getsockname()[1]}"
            start = time.monotonic()
            with patch("cartd.URL", url):
                server.Handler.bank_form(request)
        self.assertLess(time.monotonic() - start, 10, "cartd's own call to the shop times out after 10 s")
        request.redirect.assert_called_once_with(f"/cart.html?cartd_checkout={self.call['checkout_id']}")

    def pay(self, reference: str, checkout: Json | None) -> str:
        """Pays at the bank while cartd has the given checkout, and returns the logged errors."""
        request = Mock(payment_id=lambda: reference, form=lambda: {"pay": "yes"})
        not_found = HTTPError("", 404, "", Message(), None)
        response = not_found if checkout is None else StringIO(json.dumps({"checkout": checkout}))
        with patch("cartd.Request"), patch("cartd.urlopen", side_effect=[response]), patch("logging.error") as error:
            server.Handler.bank_form(request)
        return str(error.call_args or "")

    def test_unknown_payment_is_logged_and_kept(self) -> None:
        reference = self.create()["reference"]
        this, other = {"reference": reference}, {"reference": "other"}
        self.assertEqual(self.pay(reference, {"payment": this}), "")
        self.assertEqual(self.pay(reference, {"payment": other, "other_payments": [this]}), "")
        self.assertIn(reference, self.pay(reference, {"payment": other}))
        self.assertIn(reference, self.pay(reference, {}))
        self.assertIn(reference, self.pay(reference, None))
        self.assertEqual(provider.retrieve(reference).status, "paid")


class Upgrade(unittest.TestCase):
    def test_released_database_keeps_working(self) -> None:
        with TemporaryDirectory() as directory, patch.dict(os.environ, SHOP_DATABASE=f"{directory}/shop.db"):
            query("CREATE TABLE orders (number INTEGER PRIMARY KEY, checkout_id UNIQUE, checkout)")
            query("CREATE TABLE payments (id PRIMARY KEY, key UNIQUE, checkout_id, attempt, amount, status)")
            query("INSERT INTO orders VALUES (NULL, 'old', '{}')")
            query("INSERT INTO payments VALUES ('old', 'old', 'old', 1, 1400, 'paid')")
            for _ in range(2):
                database.create_tables()
                for checkout in ({"id": "old"}, {"id": "new"}, {"id": "manual", "order_id": "A-1"}):
                    orders.save(checkout)

            [numbers] = query("SELECT json_group_object(checkout_id, number) FROM orders")
            self.assertEqual(json.loads(numbers), {"old": "1", "new": "2", "manual": "A-1"})
            old = provider.retrieve("old")
            new = provider.create("new", "new", 1, {"amount": 16000, "currency": "SEK"})
            self.assertEqual((old.status, old.currency, new.status, new.currency), ("paid", "EUR", "open", "SEK"))


class Pricing(unittest.TestCase):
    def quote(self, currency: str, price: int) -> Json:
        line = {"id": "1", "sku": "SENCHA", "quantity": 3, "unit_price": {"amount": price}}
        return pricing.quote({"currency": currency, "line_items": [line], "discount_codes": [], "email": None})

    def test_lower_price_wins(self) -> None:
        self.assertEqual([self.quote("EUR", price)["prices"][0]["unit_price"] for price in (950, 600)], [800, 600])

    def test_other_currency_is_refused(self) -> None:
        [message] = self.quote("SEK", 16000)["messages"]
        self.assertEqual((message["code"], message["severity"]), ("currency_unsupported", "error"))

    def test_unknown_size_is_refused(self) -> None:
        for size, code in {"Large": "address_missing", "XXXL": "size_unknown"}.items():
            line = {"id": "1", "sku": "MUG", "quantity": 1, "unit_price": {"amount": 1400}, "options": {"size": size}}
            response = pricing.quote({"currency": "EUR", "line_items": [line], "discount_codes": [], "email": None})
            self.assertEqual([message["code"] for message in response["messages"]], [code])
