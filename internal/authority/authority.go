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
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	if !exists(path+".pem") && !exists(path+".key") {
		pair, err := New(subject)
		if err == nil {
			err = pair.Write(path)
		}
		if err != nil {
			return nil, false, err
		}
		created = true
	}
	certificate, certificateErr := os.ReadFile(path + ".pem")
	key, keyErr := os.ReadFile(path + ".key")
	if err = errors.Join(certificateErr, keyErr); err == nil {
		a, err = Parse(Pair{string(certificate), string(key)})
	}
	if err != nil {
		return nil, false, fmt.Errorf("the authority %s cannot be used: %w", path, err)
	}
	return a, created, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// NodesSubject returns the subject of the authority that signs a cluster's peer certificates.
func NodesSubject(cluster string) string { return "nodes of " + cluster }

// CreatedAt returns when the first authority of a series of rotations was created.
func CreatedAt(authority *x509.Certificate) time.Time { return authority.NotBefore.Add(clockSkew) }

// New returns the certificate and key of a new authority that is valid for ten years.
func New(subject string) (Pair, error) { return NewSince(subject, time.Now()) }

// NewSince is New for an authority that replaces another, and keeps its time of CreatedAt.
func NewSince(subject string, created time.Time) (Pair, error) {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: subject},
		NotBefore:             created.Add(-clockSkew),
		NotAfter:              time.Now().AddDate(authorityYears, 0, 0),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	return (&Authority{template, key}).sign(template, key)
}

// Parse returns the authority of the first certificate in a pair.
func Parse(pair Pair) (*Authority, error) {
	parsed, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	if err != nil {
		return nil, err
	}
	key, ok := parsed.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !parsed.Leaf.IsCA {
		return nil, errors.New("it is not an authority that coordd created")
	}
	return &Authority{parsed.Leaf, key}, nil
}

// Certificate returns the authority's own certificate.
func (a *Authority) Certificate() *x509.Certificate { return a.certificate }

// sign completes a template and signs it for a key.
func (a *Authority) sign(template *x509.Certificate, key *ecdsa.PrivateKey) (Pair, error) {
	const serialBits = 127
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), serialBits))
	if err != nil {
		return Pair{}, err
	}
	template.SerialNumber = serial
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return Pair{}, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	return Pair{encode("CERTIFICATE", der), encode("PRIVATE KEY", secret)}, err
}

// Request describes a certificate.
type Request struct {
	Subject string
	Hosts   []string // names and IP addresses
	URI     string   // empty for none
	Life    time.Duration
}

// RequestOf returns the request that renews a certificate.
func RequestOf(certificate *x509.Certificate) Request {
	r := Request{
		Subject: certificate.Subject.CommonName, Hosts: slices.Clone(certificate.DNSNames),
		Life: certificate.NotAfter.Sub(certificate.NotBefore) - clockSkew,
	}
	for _, address := range certificate.IPAddresses {
		r.Hosts = append(r.Hosts, address.String())
	}
	if len(certificate.URIs) > 0 {
		r.URI = certificate.URIs[0].String()
	}
	return r
}

// Lacks returns the hosts and the URI of other that r does not have.
func (r Request) Lacks(other Request) (names []string) {
	for _, host := range other.Hosts {
		if !slices.ContainsFunc(r.Hosts, func(own string) bool { return SameHost(own, host) }) {
			names = append(names, host)
		}
	}
	if other.URI != "" && other.URI != r.URI {
		names = append(names, other.URI)
	}
	return names
}

// SameHost reports whether a and b are spellings of the same name or IP address.
func SameHost(a, b string) bool {
	address := net.ParseIP(a)
	return strings.EqualFold(a, b) || address != nil && address.Equal(net.ParseIP(b))
}

// Issue writes or replaces PATH.pem and PATH.key with the result of Sign.
func (a *Authority) Issue(path string, request Request) error {
	pair, err := a.Sign(request)
	if err != nil {
		return err
	}
	return pair.Write(path)
}

// Sign returns a new key and its certificate, which expires no later than the authority. It fails
// if the authority has expired.
func (a *Authority) Sign(request Request) (Pair, error) {
	if time.Now().After(a.certificate.NotAfter) {
		return Pair{}, fmt.Errorf("the authority %q has expired", a.certificate.Subject.CommonName)
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: request.Subject},
		NotBefore:   time.Now().Add(-clockSkew),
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
			return Pair{}, err
		}
		template.URIs = []*url.URL{uri}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	return a.sign(template, key)
}
