module Cartd
  # The parent of the endpoints that cartd calls. They check its signature instead of a CSRF token.
  class BaseController < ActionController::API
    MAX_AGE = 5.minutes

    before_action { head :unauthorized unless signed? && recent? }

    private

    # Use this instead of params, in which Rails replaces cartd's "action" with the controller's.
    def payload
      @payload ||= JSON.parse(request.raw_post)
    end

    def signed?
      secret = Base64.decode64(ENV.fetch("CARTD_WEBHOOK_SECRET").delete_prefix("whsec_"))
      message = "#{request.headers["Webhook-Id"]}.#{request.headers["Webhook-Timestamp"]}.#{request.raw_post}"
      expected = "v1," + Base64.strict_encode64(OpenSSL::HMAC.digest("SHA256", secret, message))
      signatures = request.headers["Webhook-Signature"].to_s.split
      signatures.any? { |signature| ActiveSupport::SecurityUtils.secure_compare(expected, signature) }
    end

    def recent?
      age = Time.now.to_i - request.headers["Webhook-Timestamp"].to_i
      age.abs < MAX_AGE
    end
  end
end
