"""Stores the shop's orders and the stand-in provider's payments."""

import os
import sqlite3
from contextlib import closing
from typing import Any


def query(sql: str, *parameters: object) -> Any:
    """Runs one statement, and returns its first row or None."""
    with closing(sqlite3.connect(os.environ["SHOP_DATABASE"], timeout=30, isolation_level=None)) as connection:
        return connection.execute(sql, parameters).fetchone()


def create_tables() -> None:
    query("CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY, checkout_id UNIQUE, checkout)")
    query("CREATE TABLE IF NOT EXISTS payments (id PRIMARY KEY, key UNIQUE, checkout_id, attempt, amount, status)")
