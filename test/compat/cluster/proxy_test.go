package cluster

import (
	"os"
	"strings"
	"testing"
)

func TestProxyConfigIsTheDocumentedOne(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operations/deploy.md")
	if err != nil || !strings.Contains(string(page), "```haproxy\n"+documentedConfig+"    server ") {
		t.Errorf("deploy.md does not have this configuration (%v):\n%s", err, documentedConfig)
	}
}
