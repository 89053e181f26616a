package install

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/coordd/coordd/internal/authority"
)

// certManagerObject has the fields of cert-manager's Issuer and Certificate that the chart sets.
type certManagerObject struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		CA                          struct{ SecretName string }
		IssuerRef                   struct{ Name string }
		SecretName, CommonName      string
		DNSNames, IPAddresses, URIs []string
	}
}

// The test issues the chart's Certificates in place of cert-manager. A node accepts the files that
// its pod then mounts.
func TestChartCertificatesFitTheNodes(t *testing.T) {
	binary, folder, issued, mounted := build(t), t.TempDir(), t.TempDir(), t.TempDir()
	run(t, exec.Command(binary, "init", "--dir", folder, "--kubernetes", "coordd",
		"--cluster-name", "prod", "--also", "locks.example.com,10.0.0.9"))
	rendered := run(t, helm(t, "template", "coordd", chart, "--set", "certManager.enabled=true",
		"--values", filepath.Join(folder, "values.yaml")))
	var nodes apps.StatefulSet
	objects := map[string]map[string]certManagerObject{"Issuer": {}, "Certificate": {}}
	for document := range strings.SplitSeq(rendered, "\n---\n") {
		var object certManagerObject
		err := yaml.Unmarshal([]byte(document), &object)
		if object.Kind == "StatefulSet" {
			err = yaml.UnmarshalStrict([]byte(document), &nodes)
		} else if objects[object.Kind] != nil {
			objects[object.Kind][object.Metadata.Name] = object
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	secrets := map[string]string{} // the file for each SECRET/KEY
	for certificate := range maps.Values(objects["Certificate"]) {
		spec := certificate.Spec
		name := strings.TrimPrefix(objects["Issuer"][spec.IssuerRef.Name].Spec.CA.SecretName, "coordd-")
		signer, created, err := authority.Open(folder, name, "")
		if err != nil || created {
			t.Fatalf("coordd init has no authority %q: %v", name, err)
		}
		path := filepath.Join(issued, spec.SecretName)
		if err := signer.Issue(path, authority.Request{
			Subject: spec.CommonName, Hosts: slices.Concat(spec.DNSNames, spec.IPAddresses),
			URI: strings.Join(spec.URIs, ""), Life: time.Hour,
		}); err != nil {
			t.Fatal(err)
		}
		secrets[spec.SecretName+"/tls.crt"] = path + ".pem"
		secrets[spec.SecretName+"/tls.key"] = path + ".key"
	}
	pod := nodes.Spec.Template.Spec
	for _, source := range pod.Volumes[0].Projected.Sources {
		for _, item := range source.Secret.Items {
			from, found := secrets[source.Secret.Name+"/"+item.Key]
			if !found {
				from = filepath.Join(folder, source.Secret.Name, item.Key)
			}
			run(t, exec.Command("cp", from, filepath.Join(mounted, item.Path)))
		}
	}
	check := exec.Command(binary, "config", "check", "--data-dir", t.TempDir())
	for _, argument := range pod.Containers[0].Args {
		if strings.Contains(argument, "/etc/coordd") || strings.HasPrefix(argument, "--cluster-name") {
			check.Args = append(check.Args, strings.Replace(argument, "/etc/coordd", mounted, 1))
		}
	}
	run(t, check)

	read := func(dir string) []byte {
		text, err := os.ReadFile(filepath.Join(dir, "server.pem"))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	fromInit := authority.Certificates(read(filepath.Join(folder, "coordd")))[0]
	for _, host := range authority.RequestOf(fromInit).Hosts {
		if err := authority.Certificates(read(mounted))[0].VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
}
