"""Numbers and saves the shop's orders."""

import json

from cartd import Json
from database import query


def number_of(checkout_id: str) -> str:
    """Reserves the checkout's order number. It must not change, because cartd can ask more than once."""
    query("INSERT OR IGNORE INTO order_numbers VALUES (NULL, ?)", checkout_id)
    return str(query("SELECT number FROM order_numbers WHERE checkout_id = ?", checkout_id)[0])


def record_terms(checkout_id: str, version: str) -> None:
    """Stores the version of the terms that the shopper accepted. cartd does not store a shop's own fields."""
    query("INSERT OR REPLACE INTO accepted_terms VALUES (?, ?)", checkout_id, version)


def save(checkout: Json) -> None:
    number = checkout.get("order_id") or number_of(checkout["id"])  # Staff can complete a checkout by hand.
    insert = "INSERT INTO orders VALUES (?, ?, ?) ON CONFLICT (checkout_id) DO NOTHING"
    query(insert, number, checkout["id"], json.dumps(checkout))
