package admin

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/transport/peer"
)

const (
	day                 = 24 * time.Hour
	expiryWarningPeriod = 30 * day
)

// certificate returns the certificate in NAME.pem, or nil if it or its key is unusable.
func (f *folder) certificate(name string) *x509.Certificate {
	pair := f.pair(name)
	parsed, _ := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	return parsed.Leaf
}

// daysOf returns the validity with which a node's certificate was issued, or 0 if it has none.
func (f *folder) daysOf(host string) int {
	if certificate := f.certificate(nodeFile(host, "node")); certificate != nil {
		return int(authority.RequestOf(certificate).Life.Round(day) / day)
	}
	return 0
}

// generateCertificates brings both certificates of a host up to date.
func (f *folder) generateCertificates(node nodeRecord) error {
	c, host := f.record, node.Host
	request := authority.Request{
		Subject: host, Hosts: []string{host}, URI: peer.RoleURI(c.Name),
		Life: time.Duration(cmp.Or(node.Days, c.Days)) * day,
	}
	if err := f.issue(nodeFile(host, "node"), nodesAuthority, request); err != nil {
		return err
	}
	request.Hosts = slices.Concat(request.Hosts, c.Also, c.chartHosts(), c.chartAliases())
	request.URI = ""
	return f.issue(nodeFile(host, "server"), clientsAuthority, request)
}

// issue replaces a certificate if it is to be renewed, or has the wrong names or signer. It keeps a
// certificate that the operator has obtained elsewhere.
func (f *folder) issue(name, authorityName string, request authority.Request) error {
	signer, err := f.signer(authorityName)
	if err != nil {
		return err
	}
	if existing := f.certificate(name); existing != nil {
		had := authority.RequestOf(existing)
		switch {
		case existing.CheckSignatureFrom(signer.Certificate()) == nil:
			if !f.renew[request.Subject] && len(had.Lacks(request))+len(request.Lacks(had)) == 0 {
				if time.Until(existing.NotAfter) < expiryWarningPeriod {
					f.warnf("%s.pem is valid only until %s; replace it with --renew", f.path(name),
						existing.NotAfter.Format(time.RFC3339))
				}
				return nil
			}
		case existing.Issuer.CommonName != signer.Certificate().Subject.CommonName &&
			!f.signedBy(authorityName, existing):
			f.warnf("%s.pem is from another authority, and is kept; delete it to get one from %s.pem",
				f.path(name), f.path(authorityName))
			return nil
		}
	}
	pair, err := signer.Sign(request)
	if err != nil {
		return fmt.Errorf("%w; replace it with --rotate %s", err, authorityName)
	}
	if ends := signer.Certificate().NotAfter; time.Until(ends) < request.Life {
		f.warnf("%s.pem expires with its authority on %s; replace that with --rotate %s",
			f.path(name), ends.Format(time.DateOnly), authorityName)
	}
	f.put(name+".key", pair.Key)
	f.put(name+".pem", pair.Certificate)
	return nil
}

// signedBy reports whether one of the authorities in NAME.pem has signed a certificate.
func (f *folder) signedBy(name string, certificate *x509.Certificate) bool {
	return slices.ContainsFunc(f.certificates(name+".pem"),
		func(a *x509.Certificate) bool { return certificate.CheckSignatureFrom(a) == nil })
}

// certificates returns all certificates in a file.
func (f *folder) certificates(name string) []*x509.Certificate {
	text, _ := f.read(name)
	return authority.Certificates([]byte(text))
}
