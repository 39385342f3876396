Rails.application.routes.draw do
  root "shop#show"
  post "cartd/quote", to: "cartd/quotes#create"
  post "cartd/webhook", to: "cartd/webhooks#create"

  # These let anyone log in, and order without paying.
  if Rails.env.development?
    get "login", to: "shop#login"
    post "cartd/payment", to: "cartd/payments#create"
    get "bank/:checkout_id/:key", to: "bank#show", as: :bank
    post "bank/:checkout_id/:key", to: "bank#update"
  end
end
