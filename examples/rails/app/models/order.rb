# An order gets its number when the money arrives, and its details from cartd's webhook.
class Order < ApplicationRecord
  def self.for_checkout(id)
    find_by(checkout_id: id) || create_or_find_by!(checkout_id: id)
  end

  # Stores the details and emails the shopper, unless an earlier webhook has done so.
  # If the email fails, the transaction rolls back, and cartd repeats the webhook.
  def confirm(checkout)
    transaction do
      is_new = Order.where(id: id, details: nil).update_all(details: checkout) == 1
      OrderMailer.confirmation(reload).deliver_now if is_new && checkout["email"]
    end
  end
end
