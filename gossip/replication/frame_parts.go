package replication

// parts calls yield with each part of an encoded item.
func parts(id [16]byte, encoded []byte, yield func(part []byte, last bool)) {
	total := uint64(len(encoded))
	for offset := 0; offset < len(encoded); offset += maxPiece {
		end := min(offset+maxPiece, len(encoded))
		part := item{kind: kindPart, id: id, n: total, m: uint64(offset), body: encoded[offset:end]}
		yield(part.encode(), end == len(encoded))
	}
}

// assembly puts parts together. What it holds grows with what has come, not with what was announced.
type assembly struct {
	id    [16]byte
	total uint64
	b     []byte
}

// add takes a part. It returns the encoded item when the part was the last one; whole is false
// then if parts before it are missing.
func (a *assembly) add(part *item) (encoded []byte, last, whole bool) {
	switch {
	case part.m == 0:
		*a = assembly{id: part.id, total: part.n}
	case part.id != a.id || part.n != a.total || part.m != uint64(len(a.b)):
		*a = assembly{}
	}
	last = part.m+uint64(len(part.body)) == part.n
	if a.total == 0 {
		return nil, last, false
	}
	a.b = append(a.b, part.body...)
	if !last {
		return nil, false, false
	}
	encoded = a.b
	*a = assembly{}
	return encoded, true, true
}
