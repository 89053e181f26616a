package authority

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
)

// writePair writes a certificate and its key. Only the owner may read the key.
func writePair(path string, der []byte, key *ecdsa.PrivateKey) error {
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := replace(path+".key", "PRIVATE KEY", secret, 0o600); err != nil {
		return err
	}
	return replace(path+".pem", "CERTIFICATE", der, 0o644)
}

// replace writes a PEM file atomically.
func replace(path, kind string, content []byte, mode os.FileMode) error {
	next := path + ".new"
	text := pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content})
	if err := os.WriteFile(next, text, mode); err != nil {
		return err
	}
	if err := os.Chmod(next, mode); err != nil { // the file may have existed
		return err
	}
	return os.Rename(next, path)
}
