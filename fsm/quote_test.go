package fsm

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

// The digest is that of %q in Go 1.26, with which the releases up to 0.13 were built.
func TestQuoteIsTheSameWithEveryVersionOfGo(t *testing.T) {
	for name, want := range map[string]string{
		"job:é":          `'job:é'`,
		"job:\U0001fae9": `'job:\U0001fae9'`, // new in Unicode 16
		"a\"'\\\n\xff":   `'a\"'\\\n\xff'`,
	} {
		if got := quote(name); got != want {
			t.Errorf("quote(%+q) = %s, want %s", name, got, want)
		}
	}
	digest := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		digest.Write([]byte(quote(string(r))))
	}
	for i := range 1 << 16 { // mostly invalid UTF-8
		digest.Write([]byte(quote(string([]byte{byte(i >> 8), byte(i), 'x'}))))
	}
	const want = "ec920accb9551930ee6fb7396e275aeb6d8d89acd30ecdf6b9440dc482925175"
	if got := fmt.Sprintf("%x", digest.Sum(nil)); got != want {
		t.Errorf("the digest of all characters is %s, want %s", got, want)
	}
}
