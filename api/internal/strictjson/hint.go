package strictjson

import (
	"fmt"
	"strings"
)

// minGuess is the length of the shortest name that may be taken for an abbreviation.
const minGuess = 3

var separators = strings.NewReplacer("_", "", "-", "")

// fieldHint returns a suffix for the message about an unknown field. It suggests the first known field that the name
// abbreviates, as qty does quantity, whatever its case and separators. Otherwise it lists the known fields.
func fieldHint(name string, known []string) string {
	guess := separators.Replace(strings.ToLower(name))
	for _, field := range known {
		if len(guess) >= minGuess && abbreviates(guess, field) {
			return fmt.Sprintf("; did you mean %q?", field)
		}
	}

	if len(known) == 0 {
		return ""
	}
	return "; the fields here are " + strings.Join(known, ", ")
}

// abbreviates reports whether the letters of guess occur in field, in order and from the start of one of its words.
func abbreviates(guess, field string) bool {
	start := strings.Index("_"+field, "_"+guess[:1])
	if start < 0 {
		return false
	}

	for _, letter := range []byte(field[start:]) {
		if guess != "" && guess[0] == letter {
			guess = guess[1:]
		}
	}
	return guess == ""
}
