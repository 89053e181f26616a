package authority

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
)

// Pair is a certificate and its private key, both in PEM.
type Pair struct{ Certificate, Key string }

// Write writes or replaces PATH.pem and PATH.key. Only the owner may read the key.
func (p Pair) Write(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := replace(path+".key", p.Key, 0o600); err != nil {
		return err
	}
	return replace(path+".pem", p.Certificate, 0o644)
}

// Certificates returns the certificates in PEM text. Like x509.CertPool, it skips invalid blocks.
func Certificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err == nil && block.Type == "CERTIFICATE" {
			all = append(all, certificate)
		}
	}
	return all
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// replace writes a file atomically.
func replace(path, text string, mode os.FileMode) error {
	next := path + ".new"
	if err := os.WriteFile(next, []byte(text), mode); err != nil {
		return err
	}
	if err := os.Chmod(next, mode); err != nil { // the file may have existed
		return err
	}
	return os.Rename(next, path)
}
