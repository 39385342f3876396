-- The old shop's add. KEYS are a cart and its record in move.go, and ARGV are a SKU and a quantity.
if redis.call('EXISTS', KEYS[2]) == 1 then
  return redis.error_reply('the cart has moved; retry at a new server')
end
return redis.call('HINCRBY', KEYS[1], ARGV[1], ARGV[2])
