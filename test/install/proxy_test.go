package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestProxyChart(t *testing.T) {
	const chart = "../../deploy/helm/coordd-proxy"
	if output, err := helm(t, "template", "shop", chart).CombinedOutput(); err == nil {
		t.Errorf("the chart accepts a missing record:\n%s", output)
	}
	values := []string{
		chart, "--set-literal", `record={"move": "shop", "prefixes": ["lock:"]}`,
		"--set", "serviceMonitor.enabled=true,clients[0].podSelector.matchLabels.role=client",
		"--set", "podLabels.team=shop,podAnnotations.owner=shop,service.type=NodePort",
		"--set", "preStopSeconds=120,insecure=true",
	}
	run(t, helm(t, append([]string{"lint", "--strict"}, values...)...))
	m := decodeManifest(t, run(t, helm(t, append([]string{"template", "shop"}, values...)...)))
	pod := m.proxies.Spec.Template
	if !selects(t, m.budget.Spec.Selector, pod.Labels) ||
		!selects(t, &m.network.Spec.PodSelector, pod.Labels) ||
		!selects(t, &m.monitor.Spec.Selector, m.services["shop"].Labels) {
		t.Error("a selector does not match the proxies")
	}
	if pod.Labels["team"] != "shop" || pod.Annotations["owner"] != "shop" ||
		m.services["shop"].Spec.Type != "NodePort" {
		t.Errorf("the pods have %+v, and the Service is %+v", pod.ObjectMeta, m.services["shop"])
	}
	hooks, grace := pod.Spec.Containers[0].Lifecycle, *pod.Spec.TerminationGracePeriodSeconds
	if hooks == nil || hooks.PreStop.Sleep.Seconds != 120 || grace < 120+5+15+10 {
		t.Errorf("the proxy has %d s to stop, with the hooks %v", grace, hooks)
	}
	// The program accepts the flags, and gets as far as the Secret, which is not mounted here.
	command := exec.Command(build(t), pod.Spec.Containers[0].Args...)
	for _, variable := range pod.Spec.Containers[0].Env {
		command.Env = append(command.Env, variable.Name+"="+variable.Value)
	}
	output, _ := command.CombinedOutput()
	if !strings.Contains(string(output), "open /etc/coordd-proxy/password") {
		t.Errorf("the proxy's arguments: %s", output)
	}
}

func TestProxyChartNeedsTLSOrInsecure(t *testing.T) {
	for value, want := range map[string]string{
		"replicas=2":                         "or set insecure=true",
		"insecure=true":                      "COORDD_INSECURE",
		"listenTLS=true":                     "--listen-tls-key=/etc/coordd-proxy/tls.key",
		"extraArgs={--listen-tls-cert=/own}": "--listen-tls-cert=/own",
	} {
		output, _ := helm(t, "template", "shop", "../../deploy/helm/coordd-proxy",
			"--set-literal", `record={"move": "shop"}`, "--set", value).CombinedOutput()
		if !strings.Contains(string(output), want) {
			t.Errorf("with %s, want %q in:\n%s", value, want, output)
		}
	}
}

func TestProxyUnitIsValid(t *testing.T) {
	unit, err := os.ReadFile("../../deploy/linux/coordd-proxy@.service")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "coordd-proxy@shop.service")
	text := strings.Replace(string(unit), "/usr/bin/coordd", build(t), 1)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if output := run(t, exec.Command("systemd-analyze", "verify", file)); output != "" {
		t.Errorf("systemd-analyze verify: %s", output)
	}
}
