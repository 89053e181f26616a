package install

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"

	"github.com/coordd/coordd/internal/testkit/pages"
)

func pageBlocks(t *testing.T) []pages.Block {
	t.Helper()
	blocks, err := pages.ReadBlocks("../../docs/install.md")
	if err != nil {
		t.Fatal(err)
	}
	return blocks
}

// pageCommand returns the words of the page's only command that starts with a prefix. The page
// may repeat it.
func pageCommand(t *testing.T, prefix string) []string {
	t.Helper()
	var found []string
	for _, block := range pageBlocks(t) {
		for line := range strings.Lines(strings.ReplaceAll(block.Text, "\\\n", "")) {
			if strings.HasPrefix(line, prefix) && !slices.Contains(found, line) {
				found = append(found, line)
			}
		}
	}
	if len(found) != 1 {
		t.Fatalf("the page has these commands that start with %q, want one: %q", prefix, found)
	}
	return strings.Fields(found[0])
}

// pageScript returns the page's only code block that contains a text, as a script.
func pageScript(t *testing.T, text string) string {
	t.Helper()
	found := slices.DeleteFunc(pageBlocks(t), func(block pages.Block) bool {
		return !strings.Contains(block.Text, text)
	})
	switch {
	case len(found) != 1:
		t.Fatalf("the page has %d blocks with %q, want one", len(found), text)
	case found[0].File != "":
		return pages.WriteFile(0, found[0].File, found[0].Text).Text
	case found[0].IsSession():
		return found[0].Commands()[0].Text
	}
	return found[0].Text
}

// The page's commands install the chart at a real API server. TestKubelets runs those that need
// pods.
func TestInstallPageOnKubernetes(t *testing.T) {
	helm(t)
	binary, folder := build(t), t.TempDir()
	server := startAPIServer(t, binary)
	run(t, exec.Command("cp", "-r", "../../deploy", folder))
	for _, text := range []string{
		"coordd init", "--from-file", "helm install", "coordd-metrics", "upload:", "--reuse-values",
	} {
		command := exec.Command("sh", "-ec", pageScript(t, text))
		command.Dir, command.Env = folder, server.env
		run(t, command)
	}

	var backup batch.CronJob
	server.get("cronjob/coordd-backup", &backup)
	for _, variable := range backup.Spec.JobTemplate.Spec.Template.Spec.InitContainers[0].Env {
		if variable.ValueFrom != nil && variable.ValueFrom.SecretKeyRef != nil {
			server.secretValue(variable.ValueFrom.SecretKeyRef)
		}
	}
	var monitor monitoring.ServiceMonitor
	server.get("servicemonitor/coordd", &monitor)
	server.secretValue(&monitor.Spec.Endpoints[0].BasicAuth.Username)
	server.secretValue(&monitor.Spec.Endpoints[0].BasicAuth.Password)
}

// secretValue returns a value of a stored Secret, which must exist.
func (s *apiServer) secretValue(selector *core.SecretKeySelector) string {
	s.t.Helper()
	var secret core.Secret
	s.get("secret/"+selector.Name, &secret)
	if len(secret.Data[selector.Key]) == 0 {
		s.t.Fatalf("the Secret %s has no %s", selector.Name, selector.Key)
	}
	return string(secret.Data[selector.Key])
}

// The chart accepts the values that the page shows, and they have the effect that it describes.
func TestInstallPageValues(t *testing.T) {
	command := helm(t, "template", "coordd", chart)
	for _, block := range pageBlocks(t) {
		if block.Language != "yaml" {
			continue
		}
		values := filepath.Join(t.TempDir(), "values.yaml")
		writeFile(t, values, block.Text)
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
