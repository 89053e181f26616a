package wire

import (
	"bytes"
	"testing"
)

func TestQuote(t *testing.T) {
	const text, want = "a \"\\\n\r\t\a\b\x00\x1f~\x7f\xff", `"a \"\\\n\r\t\a\b\x00\x1f~\x7f\xff"`
	if got := Quote([]byte(text)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for b := range 256 {
		text := []byte{'x', byte(b), '0'}
		got, _, ok := takeDoubleQuoted(nil, []byte(Quote(text))[1:])
		if !ok || !bytes.Equal(got, text) {
			t.Errorf("an inline request reads %s as %q", Quote(text), got)
		}
	}
}
