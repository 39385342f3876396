class CreateOrders < ActiveRecord::Migration[6.1]
  def change
    create_table :orders do |t|
      t.string :checkout_id, null: false, index: { unique: true }
      t.json :details # Lines, addresses and total. NULL until the webhook arrives.
    end
  end
end
