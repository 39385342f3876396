# In development, write emails to files instead of sending them.
if Rails.env.development?
  ActiveSupport.on_load(:action_mailer) do
    self.delivery_method = :file
    self.file_settings = { location: Rails.root.join("emails") }
    self.raise_delivery_errors = true
  end
end
