package serve

import (
	"bytes"
	"encoding/base64"
	"errors"
	"strings"
)

// gossipKeyBytes is the length of a gossip key.
const gossipKeyBytes = 32

// gossipKeys is the value of --gossip-key. The first key encrypts; the others are also accepted,
// for key rotation.
type gossipKeys [][]byte

// String implements flag.Value. It does not reveal the keys.
func (k *gossipKeys) String() string { return "" }

// Set implements flag.Value: it adds keys.
func (k *gossipKeys) Set(text string) error {
	for part := range strings.SplitSeq(text, ",") {
		key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(part))
		switch {
		case err != nil || len(key) != gossipKeyBytes:
			return errors.New("the key is 32 random bytes in base64; make one with: " +
				"head -c 32 /dev/urandom | base64")
		case bytes.Equal(key, make([]byte, gossipKeyBytes)):
			return errors.New("the key is all zeros, which is easy to guess; make one with: " +
				"head -c 32 /dev/urandom | base64")
		}
		*k = append(*k, key)
	}
	return nil
}

// Reset clears the value before a source of higher precedence sets it.
func (k *gossipKeys) Reset() { *k = nil }

// Secret keeps the value out of errors.
func (k *gossipKeys) Secret() bool { return true }

// Kind is the placeholder in help.
func (k *gossipKeys) Kind() string { return "BASE64[,BASE64]" }
