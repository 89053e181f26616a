package install

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"
)

// The containers in the Compose file form a cluster that clients on the host can use.
func TestComposeFileRunsCluster(t *testing.T) {
	words := pageCommand(t, "docker compose --file ")
	text, err := os.ReadFile(filepath.Join("../..", words[3]))
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	h, binary, folder := newHosts(t, ""), build(t), t.TempDir()
	var names []string
	for name := range file.Services {
		names = append(names, name)
	}
	slices.Sort(names)
	if len(names) != 3 {
		t.Fatalf("the nodes are %v", names)
	}
	start := func(name string) {
		environment := []string{"COORDD_DATA_DIR=" + filepath.Join(folder, name)}
		for key, value := range file.Services[name].Environment {
			environment = append(environment, key+"="+value)
		}
		h.start(name, binary, []string{"serve"}, environment)
	}
	for i, name := range names {
		h.move(name, fmt.Sprintf("127.9.0.%d", i+1))
	}
	for _, name := range names {
		start(name)
	}
	for _, name := range names {
		h.ready(name)
	}
	h.restartAll(names, start)
}
