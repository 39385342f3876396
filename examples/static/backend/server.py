"""The shop's routes. In Django, Rails or Laravel, the framework replaces this file."""

import html
import json
import logging
import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, quote, urlsplit

import cartd
import database
import orders
import pages
import payments
import pricing
import provider

ORIGIN = os.environ["SHOP_ORIGIN"]
HERE = Path(__file__).parent
MAX_BODY = 8 << 20
POLICY = (
    f"default-src 'self'; script-src {cartd.URL}/cartd.js; connect-src {cartd.URL}; form-action 'self'; "
    "base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types lit-html"
)
RELOAD = "Reload this page in a moment. You will not be charged twice."
TO_CART = '<a href="/cart.html">Back to your cart</a>'
BANK_FORM = '<form method="post"><button name="pay" value="yes">Pay</button><button>Decline</button></form>'


class Handler(SimpleHTTPRequestHandler):
    timeout = 60

    def do_GET(self) -> None:
        routes = {"/bank": self.bank_page, "/language": self.choose_language}
        self.route(routes, self.public_file)

    def do_POST(self) -> None:
        routes = {
            "/cartd/payment": self.payment,
            "/cartd/quote": self.quote,
            "/cartd/webhook": self.webhook,
            "/bank": self.bank_form,
            "/login": self.log_in,
        }
        self.route(routes, partial(self.send_error, 404))

    def public_file(self) -> None:
        file = Path(self.translate_path(self.path))
        if file.is_dir():
            file /= "index.html"
        if file.suffix == ".html" and file.is_file():
            self.render(200, file)
        else:
            super().do_GET()

    def choose_language(self) -> None:
        self.redirect("/", language=self.parameter("code"))

    def log_in(self) -> None:
        """Believes any name, and logs out without one. A real shop needs a password and a session."""
        form = self.form()
        self.check_origin()
        self.redirect("/", customer=form.get("customer", "").strip())

    def payment(self) -> None:
        self.respond(200, "application/json", json.dumps(payments.handle(self.signed())))

    def quote(self) -> None:
        self.respond(200, "application/json", json.dumps(pricing.quote(self.signed()["cart"])))

    def webhook(self) -> None:
        event = self.signed()
        if event["type"] == "checkout.completed":
            orders.save(event["data"])
        self.respond(200, "text/plain", "")

    def bank_page(self) -> None:
        payment = provider.retrieve(self.payment_id())
        in_euros = payment.currency == "EUR"
        total = f"€{payment.amount / 100:.2f}" if in_euros else f"{payment.amount} minor units of {payment.currency}"
        self.page(
            200, "Test bank", pages.translate("Pay {} to Second Steep?", self.language()).format(total), BANK_FORM
        )

    def bank_form(self) -> None:
        provider.finish(self.payment_id(), "paid" if "pay" in self.form() else "declined")
        payment = provider.retrieve(self.payment_id())
        # With a real provider, do this in its webhook, and return 503 after a timeout. Here the cart page asks again.
        with suppress(TimeoutError):
            payments.report_change(payment)
        self.redirect(f"/cart.html?cartd_checkout={payment.checkout_id}")

    def route(self, routes: dict[str, Callable[[], None]], fallback: Callable[[], None]) -> None:
        try:
            routes.get(urlsplit(self.path).path, fallback)()
        except PermissionError as error:
            logging.warning("request refused: %s", error)
            self.page(403, "We cannot accept this request", "Please start again from your cart.")
        except Exception:
            logging.exception("request failed")
            self.page(503, "Something went wrong", RELOAD)

    def body(self) -> bytes:
        length = self.headers.get("Content-Length", "0")
        if not length.isdecimal() or int(length) > MAX_BODY:
            raise PermissionError("the body's length is invalid or too large")
        return self.rfile.read(int(length))

    def form(self) -> dict[str, str]:
        return dict(parse_qsl(self.body().decode(errors="replace")))

    def signed(self) -> cartd.Json:
        return cartd.verify({name.lower(): value for name, value in self.headers.items()}, self.body())

    def check_origin(self) -> None:
        """Rejects forms from other sites, which could log their visitors in to another account."""
        site = self.headers["Sec-Fetch-Site"]
        own = site == "same-origin" if site else self.headers["Origin"] == ORIGIN
        if not own:
            raise PermissionError("the form is from another origin")

    def parameter(self, name: str) -> str:
        return dict(parse_qsl(urlsplit(self.path).query)).get(name, "")

    def payment_id(self) -> str:
        return self.parameter("payment")

    def cookie(self, name: str) -> str:
        return dict(parse_qsl(self.headers.get("Cookie", "").replace("; ", "&"))).get(name, "")

    def language(self) -> str:
        return "de" if self.cookie("language") == "de" else "en"

    def page(self, status: int, title: str, text: str, actions: str = TO_CART) -> None:
        self.render(status, HERE / "page.html", title=html.escape(title), text=html.escape(text), actions=actions)

    def render(self, status: int, file: Path, **values: str) -> None:
        page = pages.render(file, self.language(), self.cookie("customer"), **values)
        self.respond(status, "text/html; charset=utf-8", page)

    def respond(self, status: int, content_type: str, body: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(body.encode())

    def redirect(self, url: str, **cookies: str) -> None:
        self.send_response(303)
        self.send_header("Location", url)
        for name, value in cookies.items():
            self.send_header("Set-Cookie", f"{name}={quote(value)}; Path=/; HttpOnly; SameSite=Lax")
        self.end_headers()

    def end_headers(self) -> None:
        self.send_header("Content-Security-Policy", POLICY)
        super().end_headers()


class Server(ThreadingHTTPServer):
    request_queue_size = 128  # One page load overflows the default of 5.


def serve(handler: type[Handler]) -> None:
    database.create_tables()
    server = Server(("127.0.0.1", urlsplit(ORIGIN).port or 80), partial(handler, directory=HERE.parent / "public"))
    print(f"The shop is at {ORIGIN}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    serve(Handler)
