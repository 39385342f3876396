# The test bank's page, which stands in for your provider's.
class BankController < ApplicationController
  layout false
  skip_forgery_protection

  def show
  end

  def update
    TestBank.finish(params[:key], params.key?(:pay) ? "paid" : "failed")
    redirect_to root_path(cartd_checkout: params[:checkout_id])
  end
end
