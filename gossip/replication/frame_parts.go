package replication

// parts splits an encoded item into pieces of at most maxPiece bytes, and calls yield with each as an encoded kindPart
// item.
func parts(id [16]byte, encoded []byte, yield func(part []byte, last bool)) {
	total := uint64(len(encoded))
	for offset := 0; offset < len(encoded); offset += maxPiece {
		end := min(offset+maxPiece, len(encoded))
		part := item{kind: kindPart, id: id, n: total, m: uint64(offset), body: encoded[offset:end]}
		yield(part.encode(), end == len(encoded))
	}
}

// assembly reassembles an item from its parts. Its buffer grows with the bytes received, not with the length that the
// sender declares.
type assembly struct {
	id    [16]byte
	total uint64
	b     []byte
}

// add appends a part. last reports whether it is the item's final part. If so, whole reports whether all earlier parts
// arrived in order, and in that case encoded is the reassembled item.
func (a *assembly) add(part *item) (encoded []byte, last, whole bool) {
	continues := part.id == a.id && part.n == a.total && part.m == uint64(len(a.b))
	switch {
	case part.m == 0:
		*a = assembly{id: part.id, total: part.n}
	case !continues:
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
