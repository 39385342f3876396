"""Calls cartd, and verifies the requests that it sends."""

import base64
import hmac
import json
import os
import time
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

Json = dict[str, Any]

URL = os.environ["CARTD_URL"]
API_KEY = os.environ["CARTD_API_KEY"]
SECRET = base64.b64decode(os.environ["CARTD_WEBHOOK_SECRET"].removeprefix("whsec_"))
SIGNATURE_LIFETIME = 300  # seconds
SETTLE_TIMEOUT = 1  # seconds


def settle(checkout_id: str) -> list[str]:
    """Asks cartd to check a checkout's payments now, and returns the references of those that it knows.

    cartd needs another worker for the payment endpoint, so a long wait here can block the whole shop. After a
    TimeoutError, cartd continues. A webhook must then return 503, so that the provider repeats its event.
    """
    url = f"{URL}/v1/checkouts/{checkout_id}/settle"
    headers = {"Authorization": f"Bearer {API_KEY}"}
    try:
        with urlopen(Request(url, headers=headers, method="POST"), timeout=SETTLE_TIMEOUT) as response:
            checkout = json.load(response)["checkout"]
    except HTTPError as error:
        if error.code == 404:  # The checkout was lost or erased.
            return []
        raise
    payments = [checkout.get("payment"), *checkout.get("other_payments", [])]
    return [payment["reference"] for payment in payments if payment]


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
