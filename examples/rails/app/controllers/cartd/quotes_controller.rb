module Cartd
  # Adds amounts, in cents, to a cart's subtotal.
  class QuotesController < BaseController
    COUNTRIES = %w[AT DE].freeze
    SHIPPING = [
      { id: "standard", label: "Standard", amount: 490 },
      { id: "express", label: "Express", amount: 1200 }
    ].freeze

    def create
      render json: quote(payload["cart"])
    end

    private

    def quote(cart)
      return error("code_unknown", "We have no discount codes.") if cart["discount_codes"].present?

      address = cart["shipping_address"] || {}
      complete = cart["email"].present? && address["line1"].present? && COUNTRIES.include?(address["country"])
      return error("address_missing", "Enter your email and address.") unless complete

      shipping(cart).merge(shipping_options: SHIPPING)
    end

    def shipping(cart)
      chosen = SHIPPING.find { |option| option[:id] == cart["shipping_option"] }
      return error("shipping_missing", "Choose a shipping option.") unless chosen

      { adjustments: [{ type: "shipping", label: "Shipping", amount: chosen[:amount] }] }
    end

    # An error keeps the shopper from paying, whatever the page has checked.
    def error(code, detail)
      { messages: [{ code: code, severity: "error", detail: detail }] }
    end
  end
end
