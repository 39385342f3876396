# shop/stripe_webhook.py
import json
import logging
import os
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import stripe
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.views.decorators.csrf import csrf_exempt

SECRET = os.environ["STRIPE_WEBHOOK_SECRET"]
# In seconds. cartd needs another worker for the payment endpoint, so webhooks that wait long can block the whole shop.
SETTLE_TIMEOUT = 1

logger = logging.getLogger(__name__)


@csrf_exempt
def webhook(request: HttpRequest) -> HttpResponse:
    """Tells cartd that a payment may have changed. cartd then asks the payment endpoint what has happened."""
    try:
        stripe.Webhook.construct_event(request.body, request.headers.get("Stripe-Signature", ""), SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        return HttpResponse(status=400)
    event = json.loads(request.body)
    if not event["type"].startswith("checkout.session."):
        return HttpResponse()
    session = event["data"]["object"]
    checkout_id = (session["metadata"] or {}).get("cartd_checkout")
    if not checkout_id:  # The account may have other uses.
        return HttpResponse()
    try:
        references = settle(checkout_id)
    except TimeoutError:  # cartd continues, but its check may still fail, so Stripe must repeat the event.
        return HttpResponse(status=503)
    if session.get("payment_status") == "paid" and session["id"] not in references:
        # Never refund here. After a restore, you may have an order that cartd has lost.
        logger.error("cartd does not know payment %s of checkout %s; look for its order", session["id"], checkout_id)
    return HttpResponse()


def settle(checkout_id: str) -> list[str]:
    """Returns the references of the checkout's payments. An error makes Stripe repeat the event."""
    url = f"{os.environ['CARTD_URL']}/v1/checkouts/{checkout_id}/settle"
    headers = {"Authorization": f"Bearer {os.environ['CARTD_API_KEY']}"}
    try:
        with urlopen(Request(url, headers=headers, method="POST"), timeout=SETTLE_TIMEOUT) as response:
            checkout = json.load(response)["checkout"]
    except HTTPError as error:
        if error.code == 404:  # The checkout was lost or erased, or is another shop's.
            return []
        raise
    payments = [checkout.get("payment"), *checkout.get("other_payments", [])]
    return [payment["reference"] for payment in payments if payment]


urlpatterns = [path("stripe/webhook", webhook)]
