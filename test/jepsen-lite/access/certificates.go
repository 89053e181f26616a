package access

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/url"
	"path/filepath"
	"slices"
	"time"
)

// validity exceeds any run, and the period in which nodes warn about expiry.
const validity = 365 * 24 * time.Hour

// authority signs the certificates of nodes.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newAuthority() (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := newTemplate("the authority of a run")
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.ParseCertificate(der)
	return &authority{certificate, key}, err
}

func newTemplate(name string) *x509.Certificate {
	return &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(validity),
	}
}

// AddAuthority creates a CA that every node trusts in addition to the existing ones.
func (a *Access) AddAuthority() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	next, err := newAuthority()
	if err != nil {
		return err
	}
	a.authorities = append(a.authorities, next)
	return a.forAll(a.trust)
}

// Reissue gives every node a certificate signed by the newest CA.
func (a *Access) Reissue() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.forAll(a.issue)
}

// DropAuthorities makes every node trust only the newest CA.
func (a *Access) DropAuthorities() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.authorities = a.authorities[len(a.authorities)-1:]
	return a.forAll(a.trust)
}

// Certificate returns the certificate that a node should currently present, in DER.
func (a *Access) Certificate(node string) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.certs[node]
}

func (a *Access) forAll(change func(node string) error) error {
	for _, node := range a.nodes {
		if err := change(node); err != nil {
			return err
		}
	}
	return nil
}

// trust writes a node's CA bundle.
func (a *Access) trust(node string) error {
	var text []byte
	for _, one := range a.authorities {
		text = append(text, block("CERTIFICATE", one.certificate.Raw)...)
	}
	return replace(a.authorityFile(node), text)
}

// issue writes a new certificate for a node. The key is in the same file, so that both are replaced
// atomically.
func (a *Access) issue(node string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	// The documented URI that identifies a node certificate.
	role := &url.URL{Scheme: "coordd", Host: "cluster", Path: "/" + a.cluster + "/node"}
	template := newTemplate(node)
	template.KeyUsage, template.URIs = x509.KeyUsageDigitalSignature, []*url.URL{role}
	by := a.authorities[len(a.authorities)-1]
	der, err := x509.CreateCertificate(rand.Reader, template, by.certificate, key.Public(), by.key)
	if err != nil {
		return err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	a.certs[node] = der
	text := slices.Concat(block("CERTIFICATE", der), block("PRIVATE KEY", secret))
	return replace(a.certificateFile(node), text)
}

func block(kind string, content []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content})
}

func (a *Access) authorityFile(node string) string {
	return filepath.Join(a.folder, node+"-authorities.pem")
}

func (a *Access) certificateFile(node string) string {
	return filepath.Join(a.folder, node+".pem")
}
