package rules

import "encoding/json"

// In JSON, an id is an array of 16 numbers. Sales files, queued files and the audit's bookmark store it that way, and older
// releases read no other form. Without these methods, encoding/json would use AppendText.

// MarshalJSON encodes id as an array of its bytes. For the text form, use [ID.String].
func (id ID) MarshalJSON() ([]byte, error) { return json.Marshal([16]byte(id)) }

// UnmarshalJSON decodes an array of bytes, or a string with the text form.
func (id *ID) UnmarshalJSON(data []byte) error { return unmarshal16(data, (*[16]byte)(id)) }

// MarshalJSON encodes id as an array of its bytes. For the text form, use [LineID.String].
func (id LineID) MarshalJSON() ([]byte, error) { return json.Marshal([16]byte(id)) }

// UnmarshalJSON decodes an array of bytes, or a string with the text form.
func (id *LineID) UnmarshalJSON(data []byte) error { return unmarshal16(data, (*[16]byte)(id)) }

// unmarshal16 accepts the text form because releases up to 0.10.0 store it if they are built with Go 1.27.
func unmarshal16(data []byte, id *[16]byte) error {
	isString := len(data) > 0 && data[0] == '"'
	if !isString {
		return json.Unmarshal(data, id)
	}

	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}

	parsed, err := parse16(text)
	if err != nil {
		return err
	}
	*id = parsed
	return nil
}
