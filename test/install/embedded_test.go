package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"

	"github.com/coordd/coordd/internal/testkit/claims"
	"github.com/coordd/coordd/internal/testkit/pages"
)

// pods simulates the pods of the example with processes.
type pods struct {
	*hosts
	binary          string
	container       core.Container
	secrets, folder string
}

// arguments returns a pod's arguments, expanded as Kubernetes would.
func (p *pods) arguments(pod string) []string {
	fill := strings.NewReplacer(
		"$(POD_NAME)", pod,
		"$(POD_INDEX)", pod[strings.LastIndex(pod, "-")+1:],
		"$(POD_IP)", p.addresses[pod],
		"$(POD_NAMESPACE)", "default",
		"/etc/coordd/", p.secrets+"/",
		"/var/lib/coordd/", filepath.Join(p.folder, pod)+"/",
	)
	var filled []string
	for _, argument := range p.container.Args {
		filled = append(filled, fill.Replace(argument))
	}
	return filled
}

func (p *pods) start(pod string) {
	var environment []string
	for _, variable := range p.container.Env {
		if variable.ValueFrom == nil {
			environment = append(environment, variable.Name+"="+variable.Value)
		}
	}
	p.hosts.start(pod, p.binary, p.arguments(pod), environment)
}

// preparePods returns the pods of a stored StatefulSet, with its Secrets. None of them runs yet.
func (s *apiServer) preparePods(name, binary string) *pods {
	s.t.Helper()
	var nodes apps.StatefulSet
	s.get("statefulset/"+name, &nodes)
	p := &pods{
		hosts: newHosts(s.t, "."+nodes.Spec.ServiceName), binary: binary,
		container: nodes.Spec.Template.Spec.Containers[0],
		secrets:   s.t.TempDir(), folder: s.t.TempDir(),
	}
	var secret core.Secret
	s.get("secret/"+nodes.Spec.Template.Spec.Volumes[0].Secret.SecretName, &secret)
	for name, content := range secret.Data {
		writeFile(s.t, filepath.Join(p.secrets, name), string(content))
	}
	for i, variable := range p.container.Env {
		if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil {
			p.container.Env[i] = core.EnvVar{Name: variable.Name, Value: s.secretValue(from.SecretKeyRef)}
		}
	}
	return p
}

// applyEmbeddingPage runs the page's commands for Kubernetes, and returns the pods of the example.
func applyEmbeddingPage(t *testing.T) *pods {
	t.Helper()
	folder, app := t.TempDir(), filepath.Join(t.TempDir(), "app")
	server := startAPIServer(t, build(t))
	build := exec.Command("go", "build", "-C", "../../examples", "-trimpath", "-o", app, "./embedded")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	run(t, build)
	run(t, exec.Command("cp", "-r", "../../examples", folder))
	blocks, err := pages.ReadBlocks("../../docs/embedding.md")
	if err != nil {
		t.Fatal(err)
	}
	var commands []pages.Command
	for _, block := range blocks {
		if strings.Contains(block.Text, "kubectl ") {
			commands = append(commands, pages.Command{Text: "(set -e\n" + block.Text + ")"})
		}
	}
	shell := pages.Shell{Dir: folder, Env: server.env}
	if wrong, err := shell.Type(t.Context(), commands); err != nil || len(wrong) > 0 {
		t.Fatal(err, wrong)
	}
	return server.preparePods("coordd-app", app)
}

func TestEmbeddingExampleLosesDiskAndScales(t *testing.T) {
	p, output := applyEmbeddingPage(t), claims.New(t)
	name := func(i int) string { return fmt.Sprint("coordd-app-", i) }
	start := func(copies ...int) {
		for _, i := range copies {
			p.stdout = output.Writer(i)
			p.start(name(i))
		}
		for _, i := range copies {
			p.probe(name(i), "https", p.container.ReadinessProbe.HTTPGet.Path)
		}
	}
	for i := range 6 {
		p.move(name(i), fmt.Sprintf("127.9.6.%d", i+1))
	}
	start(5, 4, 3, 2, 1, 0) // the dialing copies wait for the voters
	t.Logf("six copies have the leader %+v", output.Await(0, 1, 2, 3, 4, 5))

	p.running[name(1)].Kill()
	if err := os.RemoveAll(filepath.Join(p.folder, name(1))); err != nil {
		t.Fatal(err)
	}
	output.Await(0, 2, 3, 4, 5)
	start(1)
	t.Logf("after the lost disk, the leader is %+v", output.Await(0, 1, 2, 3, 4, 5))

	for i := 5; i >= 3; i-- {
		p.running[name(i)].Stop(30 * time.Second)
		if _, err := os.Stat(filepath.Join(p.folder, name(i))); err == nil {
			t.Errorf("%s has run a node", name(i))
		}
	}
	t.Logf("three copies have the leader %+v", output.Await(0, 1, 2))

	// Without copy 0, the quorum needs the vote of the replacement.
	if err := eventually(func() error { return p.logged("replaced") }); err != nil {
		t.Fatal(err)
	}
	p.running[name(0)].Kill()
	t.Logf("two copies have the leader %+v", output.Await(1, 2))
}

// logged returns an error unless a pod has logged an audit line with the word.
func (p *pods) logged(word string) error {
	for _, pod := range p.running {
		for line := range strings.Lines(pod.LogTail(1000)) {
			if strings.Contains(line, "part=audit") && strings.Contains(line, word) {
				return nil
			}
		}
	}
	return fmt.Errorf("no pod has logged %q", word)
}
