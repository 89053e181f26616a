package embedded

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/pathcheck"
	"github.com/coordd/coordd/transport/resp"
)

// accessSettings holds the users and TLS settings of the Redis and HTTP ports.
type accessSettings struct {
	source   *Config // from which it was read
	users    []access.User
	redisTLS *tls.Config
	httpTLS  *tls.Config

	chain, clientCAs []*x509.Certificate // of the two configurations
}

// requiresAuth reports whether clients must authenticate.
func (a accessSettings) requiresAuth() bool { return len(a.users) > 0 || a.requiresCertificate() }

// requiresCertificate reports whether clients must present a certificate.
func (a accessSettings) requiresCertificate() bool {
	return a.httpTLS != nil && a.httpTLS.ClientCAs != nil
}

// access reads the files that the settings name.
func (c *Config) access() (a accessSettings, err error) {
	a.source = c
	if err := checkPaths(pathcheck.Credential, c.accessFiles()); err != nil {
		return a, err
	}
	if a.users, err = c.userSources().Read(resp.Catalog()); err != nil {
		return a, err
	}
	// A failed template leaves such a file, so no other setting may turn it into open access.
	if c.UsersFile != "" && len(a.users) == 0 {
		return a, options.Configf("--users-file %s names no user, so every client would be an "+
			"operator; add the line operator NAME:PASSWORD, or remove the setting", c.UsersFile)
	}
	if c.TLSCert == "" {
		return a, nil
	}
	certificate, err := tls.LoadX509KeyPair(c.TLSCert, c.TLSKey)
	if err != nil {
		return a, options.Configf("--tls-cert %s with --tls-key %s: %v", c.TLSCert, c.TLSKey, err)
	}
	for _, der := range certificate.Certificate {
		if parsed, err := x509.ParseCertificate(der); err == nil {
			a.chain = append(a.chain, parsed)
		}
	}
	a.redisTLS = &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{certificate},
	}
	a.httpTLS = a.redisTLS.Clone()
	if c.TLSClientCA == "" {
		return a, nil
	}
	if a.clientCAs, err = readCertificates(c.TLSClientCA); err != nil {
		return a, options.Configf("--tls-client-ca: %v", err)
	}
	authorities := x509.NewCertPool()
	for _, certificate := range a.clientCAs {
		authorities.AddCert(certificate)
	}
	// A resumed session presents no certificate, so it would outlive the removal of its CA.
	a.redisTLS.SessionTicketsDisabled, a.httpTLS.SessionTicketsDisabled = true, true
	a.redisTLS.ClientCAs, a.redisTLS.ClientAuth = authorities, tls.RequireAndVerifyClientCert
	// Health probes have no certificate; the routes that need one check it themselves.
	a.httpTLS.ClientCAs, a.httpTLS.ClientAuth = authorities, tls.VerifyClientCertIfGiven
	return a, nil
}

func readCertificates(path string) ([]*x509.Certificate, error) {
	pem, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	certificates := authority.Certificates(pem)
	if len(certificates) == 0 {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return certificates, nil
}
