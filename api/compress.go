package api

import "cartd/api/internal/partialgzip"

// Compressed length reveals how much of the input repeats. An attacker who can add a line to a cart, for example
// through a link, and can observe the network could therefore guess any secret that is compressed together with that
// line. [Gluck, Harris, Prado 2013, "BREACH"] To prevent this, only lines are compressed, separately for each cart or
// checkout. IDs, email addresses, notes and discount codes are stored uncompressed between them.

// minCompressedSize is the size, in bytes, from which a response is compressed. A smaller response fits in one round
// trip anyway.
const minCompressedSize = 8 << 10

// The JSON that delimits the lines of a cart or checkout. User text cannot imitate it, because quotes in strings are
// escaped.
var (
	beforeLines = []byte(`"line_items":[`)
	afterLines  = []byte(`],"discount_codes":[`)
)

// compress encodes a JSON response body in gzip format, compressing only its lists of lines.
func compress(body []byte) []byte { return partialgzip.Encode(body, beforeLines, afterLines) }
