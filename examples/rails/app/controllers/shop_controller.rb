class ShopController < ApplicationController
  layout false

  def show
    response.headers["Cache-Control"] = "no-store" # The page has a customer's token.
    @token = token_for(session[:user_id]) if session[:user_id]
  end

  # Stands in for your own login.
  def login
    session[:user_id] = 1
    redirect_to root_path
  end

  private

  # Signs a token that identifies a customer to cartd.
  def token_for(user_id)
    claims = {
      iss: ENV.fetch("CARTD_JWT_ISSUER"),
      aud: ENV.fetch("CARTD_JWT_AUDIENCE"),
      sub: user_id.to_s,
      exp: 1.hour.from_now.to_i
    }
    JWT.encode(claims, ENV.fetch("CARTD_JWT_SECRET"), "HS256")
  end
end
