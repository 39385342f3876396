package client

import "encoding/json"

// Sentinel values that delete fields in a patch, in which nil leaves a field unchanged. They must not be modified.
var (
	// Null is encoded as JSON null. Use it as the Note or Email of a [CartPatch], or as a value in a [MetadataPatch].
	Null = new(string)
	// NullMetadata deletes all metadata of a cart or line.
	NullMetadata = MetadataPatch{"": Null} // the empty string is not a valid key
)

// MarshalJSON implements [json.Marshaler]. It encodes [Null] and [NullMetadata] as null.
func (p CartPatch) MarshalJSON() ([]byte, error) {
	type plain CartPatch
	return json.Marshal(struct {
		plain
		Email    **string       `json:"email,omitempty"`
		Metadata *MetadataPatch `json:"metadata,omitempty"`
		Note     **string       `json:"note,omitempty"`
	}{plain(p), nullableText(p.Email), nullableMetadata(p.Metadata), nullableText(p.Note)})
}

// MarshalJSON implements [json.Marshaler]. It encodes [Null] and [NullMetadata] as null.
func (p LineItemPatch) MarshalJSON() ([]byte, error) {
	type plain LineItemPatch
	return json.Marshal(struct {
		Metadata *MetadataPatch `json:"metadata,omitempty"`
		plain
	}{nullableMetadata(p.Metadata), plain(p)})
}

// nullableText converts a patch field for encoding with omitempty. It returns nil to omit the field, and a pointer to
// nil to encode null.
func nullableText(text *string) **string {
	switch text {
	case nil:
		return nil
	case Null:
		return new(*string)
	}
	return &text
}

// nullableMetadata converts a metadata patch for encoding with omitempty. It returns nil to omit the field, and a
// pointer to a nil map to encode null.
func nullableMetadata(patch MetadataPatch) *MetadataPatch {
	switch {
	case len(patch) == 0:
		return nil
	case len(patch) == 1 && patch[""] == Null:
		return new(MetadataPatch)
	}
	sent := make(MetadataPatch, len(patch))
	for name, value := range patch {
		if value == Null {
			value = nil
		}
		sent[name] = value
	}
	return &sent
}
