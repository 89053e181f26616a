package wire

import (
	"encoding/hex"
	"strings"
)

// Quote puts text between double quotes as Redis does, with escapes for all bytes that are not
// printable ASCII. An inline request may use the same escapes.
func Quote(text []byte) string {
	const escaped, letters = "\"\\\n\r\t\a\b", `"\nrtab`
	quoted := append(make([]byte, 0, len(text)+2), '"')
	for i, b := range text {
		if at := strings.IndexByte(escaped, b); at >= 0 {
			quoted = append(quoted, '\\', letters[at])
		} else if b < ' ' || b > '~' {
			quoted = hex.AppendEncode(append(quoted, `\x`...), text[i:i+1])
		} else {
			quoted = append(quoted, b)
		}
	}
	return string(append(quoted, '"'))
}
