package gossip

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/memberlist"
)

// keyBytes is the length of a key.
const keyBytes = 32

func checkKeys(keys [][]byte) error {
	for _, key := range keys {
		if len(key) != keyBytes {
			return fmt.Errorf("the gossip key has %d bytes; it must have %d", len(key), keyBytes)
		}
	}
	return nil
}

// keyring returns a member's keyring, or nil if gossip is not encrypted.
func keyring(secret []byte, accepted [][]byte) (*memberlist.Keyring, error) {
	if len(secret) == 0 {
		return nil, nil
	}
	if err := checkKeys(append([][]byte{secret}, accepted...)); err != nil {
		return nil, err
	}
	return memberlist.NewKeyring(accepted, secret)
}

// SetKeys replaces the keys. The member encrypts with the first key and decrypts with any of them.
// SetKeys cannot turn encryption on or off, because the other members would not follow.
func (g *Gossip) SetKeys(keys [][]byte) error {
	if err := checkKeys(keys); err != nil {
		return err
	}
	if (g.keys == nil) != (len(keys) == 0) {
		return errors.New("turning gossip encryption on or off requires a restart")
	}
	if g.keys == nil {
		return nil
	}
	for _, key := range keys {
		if err := g.keys.AddKey(key); err != nil {
			return fmt.Errorf("add a gossip key: %w", err)
		}
	}
	// Make each key primary in turn, so that the obsolete keys end up last. memberlist can remove only
	// the last key without modifying a slice that other goroutines read.
	for _, key := range slices.Backward(keys) {
		if err := g.keys.UseKey(key); err != nil {
			return fmt.Errorf("use a gossip key: %w", err)
		}
	}
	for _, old := range slices.Backward(g.keys.GetKeys()[len(distinct(keys)):]) {
		if err := g.keys.RemoveKey(old); err != nil {
			return fmt.Errorf("remove a gossip key: %w", err)
		}
	}
	return nil
}

func distinct(keys [][]byte) map[string]bool {
	set := map[string]bool{}
	for _, key := range keys {
		set[string(key)] = true
	}
	return set
}
