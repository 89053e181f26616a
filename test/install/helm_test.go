package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const chart = "../../deploy/helm/coordd"

// allValues sets every value of the chart that is off or empty by default.
const allValues = "testdata/values.yaml"

func helm(t *testing.T, arguments ...string) *exec.Cmd {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Fatal(`helm is not installed; ".ci/run install" installs it and runs these tests`)
	}
	return exec.Command("helm", arguments...)
}

func render(t *testing.T, release string, flags ...string) manifest {
	t.Helper()
	arguments := append([]string{"template", release, chart}, flags...)
	return decodeManifest(t, run(t, helm(t, arguments...)))
}

func selects(t *testing.T, selector *meta.LabelSelector, set map[string]string) bool {
	t.Helper()
	parsed, err := meta.LabelSelectorAsSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	return parsed.Matches(labels.Set(set))
}

func TestHelmLint(t *testing.T) {
	run(t, helm(t, "lint", "--strict", chart))
	run(t, helm(t, "lint", "--strict", chart, "--values", allValues))
}

func TestManifestIsGeneratedFromChart(t *testing.T) {
	helm(t)
	committed, err := os.ReadFile("../../deploy/kubernetes/coordd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if run(t, exec.Command("../../deploy/kubernetes/generate")) != string(committed) {
		t.Error("run: deploy/kubernetes/generate >deploy/kubernetes/coordd.yaml")
	}
}

func TestChartRejectsInvalidValues(t *testing.T) {
	for value, want := range map[string]string{
		"replicas=2":          "replicas",
		"replica=5":           "replica",
		"zoneSpread=always":   "zoneSpread",
		"backup.enabled=true": "backup.upload.image",
	} {
		output, err := helm(t, "template", "coordd", chart, "--set", value).CombinedOutput()
		if err == nil || !strings.Contains(string(output), want) {
			t.Errorf("--set %s: %v, want an error about %s:\n%s", value, err, want, output)
		}
	}
}

func TestChartMetadataAndPlacement(t *testing.T) {
	m := render(t, "locks", "--values", allValues)
	pod, service := m.nodes.Spec.Template, m.services["coordd-locks"]
	if pod.Labels["team"] != "platform" || pod.Annotations["example.com/owner"] != "a: b" ||
		!selects(t, m.nodes.Spec.Selector, pod.Labels) {
		t.Errorf("the pods have %+v", pod.ObjectMeta)
	}
	if service.Spec.Type != core.ServiceTypeLoadBalancer || service.Labels["team"] != "platform" ||
		service.Annotations["example.com/internal"] != "true" {
		t.Errorf("the Service is %+v", service)
	}
	if a := pod.Spec.Affinity; a.NodeAffinity == nil || a.PodAntiAffinity == nil ||
		len(pod.Spec.Tolerations) != 1 {
		t.Errorf("the pods have the affinity %+v and the tolerations %v", a, pod.Spec.Tolerations)
	}
}

func TestChartPodSettings(t *testing.T) {
	// The charts of releases read allValues too, and would reject this value.
	m := render(t, "locks", "--values", allValues, "--set", "preStopSeconds=120")
	pod := m.nodes.Spec.Template.Spec
	node := pod.Containers[0]
	if !node.Resources.Requests.Memory().Equal(*node.Resources.Limits.Memory()) {
		t.Errorf("the memory request differs from the limit: %v", node.Resources)
	}
	// A node needs up to ten seconds to stop after the drain.
	if !slices.Contains(node.Env, core.EnvVar{Name: "COORDD_SHUTDOWN_DELAY", Value: "30s"}) ||
		*pod.TerminationGracePeriodSeconds <= 120+30+10 {
		t.Errorf("the grace period is %d s with %v", *pod.TerminationGracePeriodSeconds, node.Env)
	}
	if node.Lifecycle == nil || node.Lifecycle.PreStop.Sleep.Seconds != 120 {
		t.Errorf("the node does not stay ready for 120 s before it stops: %v", node.Lifecycle)
	}
	if path := node.StartupProbe.HTTPGet.Path; path != "/livez" {
		t.Errorf("the start-up probe asks %s, so a node without a quorum would be restarted", path)
	}
	if path := node.LivenessProbe.HTTPGet.Path; path != "/livez" {
		t.Errorf("the liveness probe asks %s, so a new cluster would be restarted while it waits", path)
	}
	spread := pod.TopologySpreadConstraints[0]
	if spread.TopologyKey != core.LabelTopologyZone ||
		!selects(t, spread.LabelSelector, m.nodes.Spec.Template.Labels) {
		t.Errorf("the nodes are not spread over zones: %v", spread)
	}
	arguments := strings.Join(node.Args, " ")
	for _, want := range []string{
		"--bootstrap-expect=5 ", ",coordd-locks-4.coordd-locks-nodes:7680 ", "--election-timeout=1s",
	} {
		if !strings.Contains(arguments, want) {
			t.Errorf("the arguments lack %q: %s", want, arguments)
		}
	}
}

func TestNetworkPolicyAdmitsOnlyIntendedPods(t *testing.T) {
	m := render(t, "locks", "--values", allValues)
	admits := func(pod map[string]string, port int) bool {
		return slices.ContainsFunc(m.network.Spec.Ingress,
			func(rule networking.NetworkPolicyIngressRule) bool {
				from, to := len(rule.From) == 0, len(rule.Ports) == 0
				for _, peer := range rule.From {
					from = from || selects(t, peer.PodSelector, pod)
				}
				for _, allowed := range rule.Ports {
					to = to || allowed.Port.IntValue() == port
				}
				return from && to
			})
	}
	if !selects(t, &m.network.Spec.PodSelector, m.nodes.Spec.Template.Labels) {
		t.Error("the policy does not apply to the nodes")
	}
	for _, tc := range []struct {
		pod  map[string]string
		want []int
	}{
		{m.nodes.Spec.Template.Labels, []int{7379, 7480, 7580, 7680}},
		{m.backup.Spec.JobTemplate.Spec.Template.Labels, []int{7379, 7480}},
		{map[string]string{"role": "client"}, []int{7379, 7480}},
		{map[string]string{"role": "worker"}, []int{7680}},
		{map[string]string{"role": "other"}, nil},
	} {
		for _, port := range []int{7379, 7480, 7580, 7680} {
			if got := admits(tc.pod, port); got != slices.Contains(tc.want, port) {
				t.Errorf("pod %v admitted to port %d: %v", tc.pod, port, got)
			}
		}
	}
}

func TestServiceMonitorSelectsEachNodeOnce(t *testing.T) {
	m := render(t, "locks", "--values", allValues)
	for name, service := range m.services {
		selected := selects(t, &m.monitor.Spec.Selector, service.Labels)
		if selected != service.Spec.PublishNotReadyAddresses {
			t.Errorf("service %s selected: %v", name, selected)
		}
		if job := service.Labels[m.monitor.Spec.JobLabel]; !strings.HasPrefix(job, "coordd") {
			t.Errorf("the alert rules do not match the job %q", job)
		}
	}
}

// Both charts work below a parent chart, and pass on what a platform prescribes.
func TestChartsAsSubchartsWithPlatformValues(t *testing.T) {
	for _, name := range []string{"coordd", "coordd-proxy"} {
		parent := t.TempDir()
		run(t, exec.Command("cp", "-r", filepath.Dir(chart), filepath.Join(parent, "charts")))
		writeFile(t, filepath.Join(parent, "Chart.yaml"), `apiVersion: v2
name: shop
version: 1.0.0
dependencies:
  - {name: coordd, version: "*", condition: coordd.enabled}
  - {name: coordd-proxy, version: "*", condition: coordd-proxy.enabled}`)
		m := decodeManifest(t, run(t, helm(t, "template", "shop", parent,
			"--values", "testdata/parent.yaml", "--set", name+".enabled=true")))
		var specs []core.PodSpec
		if name == "coordd" {
			specs = append(specs, m.nodes.Spec.Template.Spec,
				m.backup.Spec.JobTemplate.Spec.Template.Spec)
		} else {
			specs = append(specs, m.proxies.Spec.Template.Spec)
			if m.services["redis"] == nil {
				t.Errorf("the proxies have the Services %v", m.services)
			}
		}
		for _, pod := range specs {
			mounts := pod.Containers[0].VolumeMounts
			isExtra := func(volume core.Volume) bool { return volume.Name == "extra" }
			if pod.SecurityContext.RunAsUser != nil || pod.ServiceAccountName != "own" ||
				!slices.ContainsFunc(pod.Volumes, isExtra) || mounts[len(mounts)-1].Name != "extra" {
				t.Errorf("%s has the pod %s", name, &pod)
			}
			for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
				if len(c.Resources.Requests) != 2 || len(c.Resources.Limits) != 2 ||
					c.SecurityContext.RunAsGroup == nil {
					t.Errorf("%s has the container %s", name, &c)
				}
			}
		}
	}
}
