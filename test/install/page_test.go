package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/pages"
)

// The chart accepts the values that the page shows, and they have the effect that it describes.
func TestInstallPageValues(t *testing.T) {
	blocks, err := pages.ReadBlocks("../../docs/install.md")
	if err != nil {
		t.Fatal(err)
	}
	command := helm(t, "template", "coordd", chart)
	for _, block := range blocks {
		if block.Language != "yaml" {
			continue
		}
		values := filepath.Join(t.TempDir(), "values.yaml")
		if err := os.WriteFile(values, []byte(block.Text), 0o600); err != nil {
			t.Fatal(err)
		}
		command.Args = append(command.Args, "--values", values)
	}
	objects := run(t, command)
	for _, want := range []string{
		"kind: ServiceMonitor", "kind: CronJob", "s3://BUCKET/coordd/", "coordd-metrics",
	} {
		if !strings.Contains(objects, want) {
			t.Errorf("the rendered chart lacks %q", want)
		}
	}
}
