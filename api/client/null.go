package client

import "encoding/json"

// What deletes in a patch, where nil leaves a field as it is. Neither is to be written to.
var (
	// Null is sent as null: as Note or Email of a [CartPatch], and as a value of a [MetadataPatch].
	Null = new(string)
	// NullMetadata deletes all metadata of a cart or a line.
	NullMetadata = MetadataPatch{"": Null} // no entry can have that name
)

// MarshalJSON writes [Null] and [NullMetadata] as null.
func (p CartPatch) MarshalJSON() ([]byte, error) {
	type plain CartPatch
	return json.Marshal(struct {
		plain
		Email    **string       `json:"email,omitempty"`
		Metadata *MetadataPatch `json:"metadata,omitempty"`
		Note     **string       `json:"note,omitempty"`
	}{plain(p), nullableText(p.Email), nullableMetadata(p.Metadata), nullableText(p.Note)})
}

// MarshalJSON writes [Null] and [NullMetadata] as null.
func (p LineItemPatch) MarshalJSON() ([]byte, error) {
	type plain LineItemPatch
	return json.Marshal(struct {
		Metadata *MetadataPatch `json:"metadata,omitempty"`
		plain
	}{nullableMetadata(p.Metadata), plain(p)})
}

// nullableText returns nil for what is absent, and a pointer to nil for what is null.
func nullableText(text *string) **string {
	switch text {
	case nil:
		return nil
	case Null:
		return new(*string)
	}
	return &text
}

// nullableMetadata is nullableText for metadata.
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
