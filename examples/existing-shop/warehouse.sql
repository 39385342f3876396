CREATE TABLE IF NOT EXISTS copied_carts (
    id         text PRIMARY KEY,
    expires_at timestamptz NOT NULL,
    stale      boolean NOT NULL, -- the current pass has not confirmed the copy yet
    cart       jsonb NOT NULL
);
CREATE INDEX IF NOT EXISTS copied_carts_by_expiry ON copied_carts (expires_at);

-- A merged cart keeps its lines, so only active carts count.
CREATE OR REPLACE VIEW active_lines AS
SELECT id AS cart_id, cart->>'customer_id' AS customer_id, line->>'sku' AS sku, (line->>'quantity')::bigint AS quantity
FROM copied_carts, jsonb_array_elements(cart->'line_items') AS line
WHERE cart->>'state' = 'active';

CREATE TABLE IF NOT EXISTS feed (
    only_row    boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    next_cursor text NOT NULL DEFAULT ''
);
INSERT INTO feed DEFAULT VALUES ON CONFLICT DO NOTHING;
