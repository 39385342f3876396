module Cartd
  # Receives paid orders. Ship only after this webhook, because cartd refunds a payment that comes too late.
  class WebhooksController < BaseController
    def create
      if payload["type"] == "checkout.completed"
        checkout = payload["data"]
        Order.for_checkout(checkout["id"]).confirm(checkout)
      end
      render json: {}
    end
  end
end
