package serve

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp"
)

// access holds the users and TLS settings of the Redis and HTTP ports.
type access struct {
	users    []resp.User
	redisTLS *tls.Config
	httpTLS  *tls.Config
}

// requiresAuth reports whether clients must authenticate.
func (a access) requiresAuth() bool { return len(a.users) > 0 || a.requiresCertificate() }

// requiresCertificate reports whether clients must present a certificate.
func (a access) requiresCertificate() bool { return a.httpTLS != nil && a.httpTLS.ClientCAs != nil }

// access reads the files that the flags name.
func (f *serveFlags) access() (a access, err error) {
	if a.users, err = f.userSources().Read(); err != nil {
		return a, err
	}
	if f.tlsCert == "" {
		return a, nil
	}
	certificate, err := tls.LoadX509KeyPair(f.tlsCert, f.tlsKey)
	if err != nil {
		return a, options.Configf("--tls-cert %s with --tls-key %s: %v", f.tlsCert, f.tlsKey, err)
	}
	a.redisTLS = &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{certificate},
	}
	a.httpTLS = a.redisTLS.Clone()
	if f.tlsClientCA == "" {
		return a, nil
	}
	authorities, err := readCertPool(f.tlsClientCA)
	if err != nil {
		return a, options.Configf("--tls-client-ca: %v", err)
	}
	// A resumed session presents no certificate, so it would outlive the removal of its CA.
	a.redisTLS.SessionTicketsDisabled, a.httpTLS.SessionTicketsDisabled = true, true
	a.redisTLS.ClientCAs, a.redisTLS.ClientAuth = authorities, tls.RequireAndVerifyClientCert
	// Health probes have no certificate; the routes that need one check it themselves.
	a.httpTLS.ClientCAs, a.httpTLS.ClientAuth = authorities, tls.VerifyClientCertIfGiven
	return a, nil
}

func readCertPool(path string) (*x509.CertPool, error) {
	pem, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return pool, nil
}

// authorize applies the rules of the Redis port to an HTTP request: it needs a verified certificate
// if those are required, and a valid name and password if there are users.
func (a access) authorize(r *http.Request) bool {
	if a.requiresCertificate() && (r.TLS == nil || len(r.TLS.VerifiedChains) == 0) {
		return false
	}
	if len(a.users) == 0 {
		return true
	}
	name, password, given := r.BasicAuth()
	return given && a.checkPassword(name, password)
}

// checkPassword verifies credentials in constant time.
func (a access) checkPassword(name, password string) bool {
	given := sha256.Sum256([]byte(password))
	known := 0
	for _, user := range a.users {
		hashes := slices.Clone(user.Hashes)
		for _, plain := range user.Passwords {
			hashes = append(hashes, sha256.Sum256([]byte(plain)))
		}
		for _, expected := range hashes {
			sameName := subtle.ConstantTimeCompare([]byte(user.Name), []byte(name))
			known |= sameName & subtle.ConstantTimeCompare(expected[:], given[:])
		}
	}
	return known == 1
}
