//go:build integration

package access

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestClientTrustsGivenCA(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	authority := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(authority, text, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		tls     TLS
		reaches bool
	}{
		"the authority":    {TLS{Authority: authority}, true},
		"the system roots": {TLS{Use: true}, false},
	} {
		web, scheme, err := c.tls.HTTP()
		if err != nil {
			t.Fatal(err)
		}
		response, err := web.Get(scheme + strings.TrimPrefix(server.URL, "https://"))
		if (err == nil) != c.reaches {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			_ = response.Body.Close()
		}
	}
}

func TestTLSErrorsNameTheFile(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty.pem")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for wrong, given := range map[string]TLS{
		empty:                      {Authority: empty},
		"none.pem":                 {Authority: "none.pem"},
		"--tls-key":                {Certificate: empty},
		"--tls-cert and --tls-key": {Certificate: empty, Key: empty},
	} {
		if _, err := given.Config(); err == nil || !strings.Contains(err.Error(), wrong) {
			t.Errorf("%+v: %v; want %s named", given, err, wrong)
		}
	}
	if config, err := (TLS{}).Config(); config != nil || err != nil {
		t.Errorf("without TLS: %v, %v", config, err)
	}
}
