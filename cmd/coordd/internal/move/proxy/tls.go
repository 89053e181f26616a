package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"sync"
	"time"
)

// ServerTLS returns the TLS settings for clients. If clients is not nil, they need a certificate
// from one of its authorities. The files are read again when they change.
func ServerTLS(certificateFile, keyFile string, clients *x509.CertPool) (*tls.Config, error) {
	get := reloading(certificateFile, keyFile)
	config := &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return get() },
	}
	if clients != nil {
		config.ClientCAs, config.ClientAuth = clients, tls.RequireAndVerifyClientCert
	}
	_, err := get()
	return config, err
}

// ReloadClientCertificate makes config read its client certificate again when the files change. It
// does nothing if certificateFile is empty.
func ReloadClientCertificate(config *tls.Config, certificateFile, keyFile string) {
	if certificateFile == "" {
		return
	}
	get := reloading(certificateFile, keyFile)
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return get()
	}
}

// reloading reads the files again when the certificate's modification time changes. While they do
// not form a valid pair, the previous one stays in use.
func reloading(certificateFile, keyFile string) func() (*tls.Certificate, error) {
	var (
		mu      sync.Mutex
		current *tls.Certificate
		loaded  time.Time
	)
	return func() (*tls.Certificate, error) {
		mu.Lock()
		defer mu.Unlock()
		info, err := os.Stat(certificateFile)
		if err == nil && !info.ModTime().Equal(loaded) {
			var pair tls.Certificate
			if pair, err = tls.LoadX509KeyPair(certificateFile, keyFile); err == nil {
				current, loaded = &pair, info.ModTime()
			}
		}
		if current == nil {
			return nil, err
		}
		return current, nil
	}
}
