package proxy

import (
	"crypto/tls"
	"os"
	"sync"
	"time"
)

// ServerTLS returns the TLS settings for clients. The files are read again when the certificate's
// modification time changes; while they do not form a valid pair, the previous one stays in use.
func ServerTLS(certificateFile, keyFile string) (*tls.Config, error) {
	var (
		mu      sync.Mutex
		current *tls.Certificate
		loaded  time.Time
	)
	get := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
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
	_, err := get(nil)
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: get}, err
}
