# A payment provider that moves no money, and forgets its payments when Rails reloads.
module TestBank
  STATES = {}

  def self.create(key)
    STATES[key] = "open"
  end

  # Ends a payment if it is still open.
  def self.finish(key, state)
    STATES[key] = state if STATES[key] == "open"
  end

  def self.refund(key)
    STATES[key] = "failed"
  end

  def self.state(key)
    STATES.fetch(key, "failed")
  end
end
