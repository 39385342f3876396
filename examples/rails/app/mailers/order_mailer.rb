class OrderMailer < ApplicationMailer
  def confirmation(order)
    mail(to: order.details["email"], subject: "Order #{order.id}", body: "Thank you for your order.")
  end
end
