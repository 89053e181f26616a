package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// clockSkew backdates certificates, for machines whose clocks are behind.
const clockSkew = time.Hour

// authorityYears is the validity of an authority.
const authorityYears = 10

// Authority signs certificates.
type Authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// Open loads the named authority from a directory, or creates one that is valid for ten years. It
// never replaces an authority, which would invalidate its certificates.
func Open(dir, name, subject string) (a *Authority, created bool, err error) {
	path := filepath.Join(dir, name)
	pair, err := tls.LoadX509KeyPair(path+".pem", path+".key")
	if errors.Is(err, fs.ErrNotExist) && !exists(path+".pem") && !exists(path+".key") {
		a, err = create(path, subject)
		return a, err == nil, err
	}
	if err != nil {
		return nil, false, fmt.Errorf("the authority %s cannot be used: %w", path, err)
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !pair.Leaf.IsCA {
		return nil, false, fmt.Errorf("%s.pem is not an authority that coordd cert created", path)
	}
	return &Authority{pair.Leaf, key}, false, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func create(path, subject string) (*Authority, error) {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: subject},
		NotAfter:              time.Now().AddDate(authorityYears, 0, 0),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	a := &Authority{certificate: template, key: key}
	der, err := a.sign(template, key)
	if err != nil {
		return nil, err
	}
	if a.certificate, err = x509.ParseCertificate(der); err != nil {
		return nil, err
	}
	return a, writePair(path, der, key)
}

// Publish writes the authority's certificate, without its key.
func (a *Authority) Publish(path string) error {
	return replace(path, "CERTIFICATE", a.certificate.Raw, 0o644)
}

// sign completes a template and signs it for a key.
func (a *Authority) sign(template *x509.Certificate, key *ecdsa.PrivateKey) ([]byte, error) {
	const serialBits = 127
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), serialBits))
	if err != nil {
		return nil, err
	}
	template.SerialNumber, template.NotBefore = serial, time.Now().Add(-clockSkew)
	return x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
}

// Request describes a certificate.
type Request struct {
	Subject string
	Hosts   []string // names and IP addresses
	URI     string   // empty for none
	Life    time.Duration
}

// Dropped returns the names of the certificate at PATH.pem that the request lacks. It returns none
// if no usable certificate is there.
func (r Request) Dropped(path string) (names []string) {
	pair, err := tls.LoadX509KeyPair(path+".pem", path+".key")
	if err != nil {
		return nil
	}
	for _, name := range pair.Leaf.DNSNames {
		if !slices.Contains(r.Hosts, name) {
			names = append(names, name)
		}
	}
	for _, address := range pair.Leaf.IPAddresses {
		same := func(host string) bool { return address.Equal(net.ParseIP(host)) }
		if !slices.ContainsFunc(r.Hosts, same) {
			names = append(names, address.String())
		}
	}
	for _, uri := range pair.Leaf.URIs {
		if uri.String() != r.URI {
			names = append(names, uri.String())
		}
	}
	return names
}

// Issue writes or replaces PATH.pem and PATH.key. The certificate expires no later than its
// authority.
func (a *Authority) Issue(path string, request Request) error {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: request.Subject},
		NotAfter:    time.Now().Add(request.Life),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if template.NotAfter.After(a.certificate.NotAfter) {
		template.NotAfter = a.certificate.NotAfter
	}
	for _, host := range request.Hosts {
		if address := net.ParseIP(host); address != nil {
			template.IPAddresses = append(template.IPAddresses, address)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	if request.URI != "" {
		uri, err := url.Parse(request.URI)
		if err != nil {
			return err
		}
		template.URIs = []*url.URL{uri}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := a.sign(template, key)
	if err != nil {
		return err
	}
	return writePair(path, der, key)
}
