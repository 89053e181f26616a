package embedded

import (
	"crypto/x509"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/transport/peer"
)

const (
	// expiryWarningPeriod is how long before its expiry a certificate is logged.
	expiryWarningPeriod = 30 * 24 * time.Hour
	// expiryLogInterval is the minimum time between two log lines about one file.
	expiryLogInterval = 24 * time.Hour
)

// expiries returns the earliest expiry among the loaded certificates of each flag.
func expiries(auth accessSettings, node peer.Certificates) (all []inspection.Certificate) {
	add := func(flag string, certificates []*x509.Certificate) {
		if len(certificates) > 0 {
			first := slices.MinFunc(certificates,
				func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
			all = append(all, inspection.Certificate{Flag: flag, Expires: first.NotAfter})
		}
	}
	add("tls-cert", auth.chain)
	add("tls-client-ca", auth.clientCAs)
	add("peer-tls-cert", node.Chain)
	add("peer-tls-ca", node.Authorities)
	return all
}

// expiries describes the certificates in use, which are not those in the files after a failed
// reload.
func (n *Node) expiries() []inspection.Certificate {
	return expiries(n.access.load(), n.raft.PeerCertificates())
}

// expiryWarner logs certificates that expire soon. It is not safe for concurrent use.
type expiryWarner struct {
	logger *slog.Logger
	logged map[string]time.Time // by flag
}

func newExpiryWarner(logger *slog.Logger) *expiryWarner {
	return &expiryWarner{logger: logger, logged: map[string]time.Time{}}
}

// check logs each certificate that has expired or will soon, at most once a day.
func (e *expiryWarner) check(c *Config, certificates []inspection.Certificate) {
	files := map[string]string{
		"tls-cert": c.TLSCert, "tls-client-ca": c.TLSClientCA,
		"peer-tls-cert": c.PeerTLSCert, "peer-tls-ca": c.PeerTLSCA,
	}
	for _, certificate := range certificates {
		flag, expires := certificate.Flag, certificate.Expires
		left := time.Until(expires)
		if left > expiryWarningPeriod || time.Since(e.logged[flag]) < expiryLogInterval {
			continue
		}
		e.logged[flag] = time.Now()
		if left <= 0 {
			e.logger.Error("a certificate has expired; connections that need it fail",
				"flag", flag, "file", files[flag], "expired", expires)
			continue
		}
		e.logger.Warn("a certificate expires soon; replace the file, no restart is needed",
			"flag", flag, "file", files[flag], "expires", expires, "days", int(left.Hours()/24))
	}
}

// expiryCollector exports the expiry times of the certificates.
type expiryCollector struct {
	expiries    func() []inspection.Certificate
	description *prometheus.Desc
}

func newExpiryCollector(expiries func() []inspection.Certificate) *expiryCollector {
	return &expiryCollector{expiries, prometheus.NewDesc("coordd_certificate_expiry_timestamp_seconds",
		"Earliest expiry of the certificates in use for the flag, in Unix time.",
		[]string{"flag"}, nil)}
}

// Describe implements prometheus.Collector.
func (c *expiryCollector) Describe(to chan<- *prometheus.Desc) { to <- c.description }

// Collect implements prometheus.Collector.
func (c *expiryCollector) Collect(to chan<- prometheus.Metric) {
	for _, certificate := range c.expiries() {
		to <- prometheus.MustNewConstMetric(
			c.description, prometheus.GaugeValue, float64(certificate.Expires.Unix()), certificate.Flag)
	}
}
