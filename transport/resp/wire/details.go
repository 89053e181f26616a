package wire

import (
	"bytes"
	"encoding/json"
)

// SplitDetails splits the text of an error into its message and the JSON object that may end it.
// details is nil if there is none. Both results share the memory of line.
//
// The message may contain any text of a user, such as an owner's ID. The object escapes the braces
// in its strings and has no space before a nested object, so it begins at the last candidate.
func SplitDetails(line []byte) (message, details []byte) {
	at := bytes.LastIndex(line, []byte(` {"`))
	if at < 0 || !json.Valid(line[at+1:]) {
		return line, nil
	}
	return line[:at:at], line[at+1:]
}
