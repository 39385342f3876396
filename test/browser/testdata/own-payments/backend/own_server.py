"""Adds the routes for a back end's own payments to those of examples/static."""

from urllib.parse import urlsplit

import cartd
import orders
import pages
import payments
import provider
import server

REASONS = {
    "hold-unavailable": "An item has just sold out.",
    "payment-pending": "An earlier payment is still in progress.",
}
pages.GERMAN["pages"]["Thank you"] = "Vielen Dank"


class Handler(server.Handler):
    def do_GET(self) -> None:
        if urlsplit(self.path).path == "/return":
            self.route({}, self.returned)
        else:
            super().do_GET()

    def do_POST(self) -> None:
        if urlsplit(self.path).path == "/pay":
            self.route({}, self.pay)
        else:
            super().do_POST()

    def pay(self) -> None:
        form = self.form()
        self.check_origin()
        checkout = cartd.read_as_shopper(form)
        if "terms" in form:
            orders.record_terms(checkout["id"], form["terms"])
        try:
            payment = payments.start(checkout)
        except cartd.Rejected as error:
            reason = REASONS.get(error.type, "This checkout has ended, or you have already paid.")
            self.page(409, "We did not start this payment", reason)
            return
        self.redirect(payment.url if payment else "/thanks.html")

    def returned(self) -> None:
        payment = payments.resume(self.payment_id())
        if payment.status == "paid":
            self.redirect("/thanks.html")
        elif payment.status == "open":
            self.redirect(payment.url)
        elif payment.status == "processing":
            self.page(200, "Your payment is in progress", server.RELOAD)
        else:
            self.page(200, f"Your payment was {payment.status}", "It has cost you nothing, and you can try again.")

    def webhook(self) -> None:
        payments.handle_event(self.signed())
        self.respond(200, "text/plain", "")

    def bank_form(self) -> None:
        provider.finish(self.payment_id(), "paid" if "pay" in self.form() else "declined")
        payment = payments.settle(self.payment_id())  # With a real provider, do this in its webhook.
        self.redirect(f"/return?payment={payment.id}")


if __name__ == "__main__":
    server.serve(Handler)
