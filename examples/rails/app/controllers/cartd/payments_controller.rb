module Cartd
  # The payment endpoint. To take real payments, call your provider instead of TestBank.
  class PaymentsController < BaseController
    def create
      case payload["action"]
      when "create" then TestBank.create(key)
      when "cancel" then TestBank.finish(key, "failed")
      when "refund" then TestBank.refund(key)
      when "status" then nil
      else return render(json: {})
      end
      render json: payment
    end

    private

    def key
      payload["idempotency_key"]
    end

    def payment
      state = TestBank.state(key)
      checkout_id = payload["checkout_id"]
      return { state: state, order_id: Order.for_checkout(checkout_id).id.to_s } if state == "paid"

      { state: state, reference: key, url: bank_url(checkout_id, key) }
    end
  end
end
