"""Calls cartd, and verifies the requests that it sends."""

import base64
import hmac
import json
import os
import re
import time
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

Json = dict[str, Any]

URL = os.environ["CARTD_URL"]
API_KEY = os.environ["CARTD_API_KEY"]
SECRET = base64.b64decode(os.environ["CARTD_WEBHOOK_SECRET"].removeprefix("whsec_"))
SIGNATURE_LIFETIME = 300  # seconds


class Rejected(Exception):
    """cartd refused a request. After any other error, the request may have taken effect."""

    def __init__(self, problem: Json) -> None:
        super().__init__(problem["detail"])
        self.problem = problem
        self.type: str = problem["type"].removeprefix("/problems/")


class Closed(Rejected):
    """The checkout is completed, canceled or expired."""


def call(method: str, path: str, body: Json | None = None, credentials: dict[str, str] | None = None) -> Json:
    """Sends a request with the shop's key, which reaches every checkout, unless other credentials are given."""
    headers = {"Authorization": f"Bearer {API_KEY}", "Content-Type": "application/json", **(credentials or {})}
    data = None if body is None else json.dumps(body).encode()
    try:
        with urlopen(Request(f"{URL}/v1{path}", data, headers, method=method), timeout=30) as response:
            return dict(json.load(response))
    except HTTPError as error:
        if error.code >= 500 or error.code == 429:
            raise
        problem = json.load(error)
        kind = Closed if problem["type"] == "/problems/checkout-closed" else Rejected
        raise kind(problem) from error


def read_as_shopper(form: dict[str, str]) -> Json:
    """Returns the checkout that <cartd-cart> posted. Raises PermissionError unless it is the shopper's own."""
    checkout_id = form.get("checkout_id", "")
    token = form.get("cart_token", "")
    jwt = form.get("jwt", "")
    well_formed = re.fullmatch(r"[\w-]+", checkout_id, re.ASCII) and re.fullmatch(r"[\w.=-]+", token or jwt, re.ASCII)
    if not well_formed:
        raise PermissionError("the form has no valid checkout id or credentials")

    guest = {"Authorization": f"Shopper {API_KEY}", "Cart-Token": token}
    customer = {"Authorization": f"Bearer {jwt}"}
    try:
        return call("GET", f"/checkouts/{checkout_id}", credentials=guest if token else customer)
    except Rejected as error:
        raise PermissionError(error.type) from error


def verify(headers: dict[str, str], body: bytes) -> Json:
    """Returns the JSON of a request that cartd has signed as a Standard Webhook. Header names must be lowercase."""
    timestamp = headers.get("webhook-timestamp", "")
    signed = f"{headers.get('webhook-id')}.{timestamp}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(SECRET, signed, "sha256"))
    signatures = headers.get("webhook-signature", "").encode().split()  # several while the secret is rotated
    if not any(hmac.compare_digest(expected, signature) for signature in signatures):
        raise PermissionError("the signature is wrong")
    if abs(time.time() - int(timestamp)) > SIGNATURE_LIFETIME:
        raise PermissionError("the signature has expired")
    return dict(json.loads(body))
