package authority

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"

	"github.com/coordd/coordd/internal/durable"
)

// Pair is a certificate and its private key, both in PEM.
type Pair struct{ Certificate, Key string }

// Write writes or replaces PATH.pem and PATH.key. Only the owner may read the key.
func (p Pair) Write(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := durable.Replace(path+".key", ".new", 0o600, durable.Content(p.Key)); err != nil {
		return err
	}
	return durable.Replace(path+".pem", ".new", 0o644, durable.Content(p.Certificate))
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
