// Package fingerprint describes users, keys and certificates without their secrets, so that those
// that a node has loaded can be compared with files. Different builds compare these descriptions,
// so their formats must not change.
package fingerprint
