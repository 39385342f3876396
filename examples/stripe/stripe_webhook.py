# shop/stripe_webhook.py
import json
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


@csrf_exempt
def webhook(request: HttpRequest) -> HttpResponse:
    """Tells cartd that a payment may have changed. cartd then asks the payment endpoint what has happened."""
    try:
        stripe.Webhook.construct_event(request.body, request.headers.get("Stripe-Signature", ""), SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        return HttpResponse(status=400)
    event = json.loads(request.body)
    if event["type"].startswith("checkout.session."):
        metadata = event["data"]["object"]["metadata"] or {}
        if "cartd_checkout" in metadata:  # The account may have other uses.
            try:
                settle(metadata["cartd_checkout"])
            except TimeoutError:  # cartd continues, but its check may still fail, so Stripe must repeat the event.
                return HttpResponse(status=503)
    return HttpResponse()


def settle(checkout_id: str) -> None:
    """Raises an error if cartd could not check the payment, so that Stripe repeats the event."""
    url = f"{os.environ['CARTD_URL']}/v1/checkouts/{checkout_id}/settle"
    headers = {"Authorization": f"Bearer {os.environ['CARTD_API_KEY']}"}
    try:
        urlopen(Request(url, headers=headers, method="POST"), timeout=SETTLE_TIMEOUT).close()
    except HTTPError as error:
        if error.code != 404:  # The checkout was erased, or is another shop's.
            raise


urlpatterns = [path("stripe/webhook", webhook)]
