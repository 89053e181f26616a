package command

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
)

// A retry key travels at the end of the owner of a HoldAcquireOwned, as a mark and a digest.
// Machine version 14 thus recognizes a retry by its key too, although it shows the digest as part
// of the owner. Later versions store the two apart.
const (
	retryKeyMark   = " #"
	retryKeyDigest = 16 // bytes, before their encoding
	retryKeyBytes  = 24 // of the mark, and the digest in Base64
)

// MaxKeyedOwnerBytes is how much of an owner is kept beside a retry key.
const MaxKeyedOwnerBytes = MaxOwnerBytes - retryKeyBytes

// JoinRetryKey returns the Owner for a HoldAcquireOwned that only an acquire with the same owner
// and key continues.
func JoinRetryKey(owner, key string) string {
	// Release 0.15 does not join an owner that equals its key. Its nodes and those of this build
	// must agree, so that they continue each other's attempts.
	if _, suffix := SplitRetryKey(owner); owner == key && suffix == "" {
		return owner
	}
	digest := sha256.Sum256(fmt.Appendf(nil, "%d:%s%s", len(owner), owner, key))
	return KeyedOwner(owner) + retryKeyMark +
		base64.RawURLEncoding.EncodeToString(digest[:retryKeyDigest])
}

// KeyedOwner returns the part of a UTF-8 owner that is kept beside a retry key.
func KeyedOwner(owner string) string {
	return strings.ToValidUTF8(owner[:min(len(owner), MaxKeyedOwnerBytes)], "")
}

// SplitRetryKey cuts a result of [JoinRetryKey] in two. The suffix is empty if there is no key.
func SplitRetryKey(joined string) (owner, suffix string) {
	at := len(joined) - retryKeyBytes
	if at < 0 || !strings.HasPrefix(joined[at:], retryKeyMark) {
		return joined, ""
	}
	return joined[:at], joined[at:]
}
