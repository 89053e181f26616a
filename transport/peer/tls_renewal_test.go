package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// writeSelfSigned writes a self-signed certificate and its key. The certificate is also the CA.
func writeSelfSigned(t *testing.T, files TLS) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	role, err := url.Parse(RoleURI("test"))
	if err != nil {
		t.Fatal(err)
	}
	template.URIs = []*url.URL{role}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for path, block := range map[string]*pem.Block{
		files.CertFile: {Type: "CERTIFICATE", Bytes: certificate},
		files.CAFile:   {Type: "CERTIFICATE", Bytes: certificate},
		files.KeyFile:  {Type: "PRIVATE KEY", Bytes: private},
	} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// An invalid renewal keeps the previous certificate and logs one line. A valid one is loaded.
func TestCertificatesAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		files := TLS{
			CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"),
			CAFile: filepath.Join(dir, "ca"),
		}
		writeSelfSigned(t, files)
		var log strings.Builder
		s, err := newSecurity(&files, "test", hclog.New(&hclog.LoggerOptions{Output: &log}))
		if err != nil {
			t.Fatal(err)
		}
		later := func() []byte {
			time.Sleep(reloadInterval)
			config, err := s.current()
			if err != nil {
				t.Fatal(err)
			}
			return config.Certificates[0].Certificate[0]
		}
		first := string(later())
		if err := os.WriteFile(files.KeyFile, []byte("half a k"), 0o600); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if string(later()) != first {
				t.Error("a broken renewal replaced the certificate")
			}
		}
		if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), files.KeyFile) {
			t.Errorf("want one line that names the file, not: %q", log.String())
		}
		writeSelfSigned(t, files)
		if string(later()) == first {
			t.Error("the renewed certificate is not in use")
		}
	})
}
