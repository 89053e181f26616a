package embedded

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/internal/inspection"
)

const (
	// expiryWarningPeriod is how long before its expiry a certificate is logged.
	expiryWarningPeriod = 30 * 24 * time.Hour
	// expiryLogInterval is the minimum time between two log lines about one file.
	expiryLogInterval = 24 * time.Hour
)

// certificateFile is a certificate file and the flag that names it.
type certificateFile struct{ flag, path string }

// certificates lists the files that are set.
func (c *Config) certificates() []certificateFile {
	var files []certificateFile
	for _, file := range []certificateFile{
		{"tls-cert", c.TLSCert}, {"tls-client-ca", c.TLSClientCA},
		{"peer-tls-cert", c.PeerTLSCert}, {"peer-tls-ca", c.PeerTLSCA},
	} {
		if file.path != "" {
			files = append(files, file)
		}
	}
	return files
}

// expiry returns the earliest expiry of the certificates in the file.
func (c certificateFile) expiry() (expires time.Time, err error) {
	rest, err := os.ReadFile(c.path)
	if err != nil {
		return expires, err
	}
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return expires, fmt.Errorf("%s: %w", c.path, err)
		}
		if expires.IsZero() || certificate.NotAfter.Before(expires) {
			expires = certificate.NotAfter
		}
	}
	if expires.IsZero() {
		return expires, errors.New(c.path + " contains no certificate")
	}
	return expires, nil
}

// expiries returns a function that reads the expiry of each readable file.
func expiries(files func() []certificateFile) func() []inspection.Certificate {
	return func() (all []inspection.Certificate) {
		for _, file := range files() {
			if expires, err := file.expiry(); err == nil {
				all = append(all, inspection.Certificate{Flag: file.flag, Expires: expires})
			}
		}
		return all
	}
}

// expiryWarner logs certificates that expire soon. It is not safe for concurrent use.
type expiryWarner struct {
	logger *slog.Logger
	logged map[certificateFile]time.Time
}

func newExpiryWarner(logger *slog.Logger) *expiryWarner {
	return &expiryWarner{logger: logger, logged: map[certificateFile]time.Time{}}
}

// check logs each file that has expired or will soon, at most once a day.
func (e *expiryWarner) check(files []certificateFile) {
	for _, file := range files {
		expires, err := file.expiry()
		left := time.Until(expires)
		if err != nil || left > expiryWarningPeriod || time.Since(e.logged[file]) < expiryLogInterval {
			continue // read errors are reported where the file is loaded
		}
		e.logged[file] = time.Now()
		if left <= 0 {
			e.logger.Error("a certificate has expired; connections that need it fail",
				"flag", file.flag, "file", file.path, "expired", expires)
			continue
		}
		e.logger.Warn("a certificate expires soon; replace the file, no restart is needed",
			"flag", file.flag, "file", file.path, "expires", expires, "days", int(left.Hours()/24))
	}
}

// expiryCollector exports the expiry times of the certificates.
type expiryCollector struct {
	files       func() []certificateFile
	description *prometheus.Desc
}

func newExpiryCollector(files func() []certificateFile) *expiryCollector {
	return &expiryCollector{files, prometheus.NewDesc("coordd_certificate_expiry_timestamp_seconds",
		"Earliest expiry of the certificates in the file that the flag names, in Unix time.",
		[]string{"flag"}, nil)}
}

// Describe implements prometheus.Collector.
func (c *expiryCollector) Describe(to chan<- *prometheus.Desc) { to <- c.description }

// Collect implements prometheus.Collector.
func (c *expiryCollector) Collect(to chan<- prometheus.Metric) {
	for _, file := range c.files() {
		if expires, err := file.expiry(); err == nil {
			to <- prometheus.MustNewConstMetric(
				c.description, prometheus.GaugeValue, float64(expires.Unix()), file.flag)
		}
	}
}
