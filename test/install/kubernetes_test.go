package install

import (
	"fmt"
	"os"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"
)

// manifest holds the objects in deploy/kubernetes.
type manifest struct {
	nodes    *apps.StatefulSet
	proxies  *apps.Deployment
	services map[string]*core.Service
	budget   *policy.PodDisruptionBudget
	network  *networking.NetworkPolicy
	backup   *batch.CronJob
	monitor  *monitoring.ServiceMonitor
}

func readManifest(t *testing.T) manifest {
	t.Helper()
	text, err := os.ReadFile("../../deploy/kubernetes/coordd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return decodeManifest(t, string(text))
}

// decodeManifest decodes into the Kubernetes API types and rejects unknown fields.
func decodeManifest(t *testing.T, text string) manifest {
	t.Helper()
	m := manifest{services: map[string]*core.Service{}}
	for _, document := range strings.Split(text, "\n---\n") {
		var kind struct{ APIVersion, Kind string }
		if err := yaml.Unmarshal([]byte(document), &kind); err != nil {
			t.Fatal(err)
		}
		var object any
		var service core.Service
		switch kind.APIVersion + " " + kind.Kind {
		case "v1 Service":
			object = &service
		case "policy/v1 PodDisruptionBudget":
			m.budget = new(policy.PodDisruptionBudget)
			object = m.budget
		case "v1 ConfigMap":
			object = new(core.ConfigMap)
		case "apps/v1 Deployment":
			m.proxies = new(apps.Deployment)
			object = m.proxies
		case "apps/v1 StatefulSet":
			m.nodes = new(apps.StatefulSet)
			object = m.nodes
		case "networking.k8s.io/v1 NetworkPolicy":
			m.network = new(networking.NetworkPolicy)
			object = m.network
		case "batch/v1 CronJob":
			m.backup = new(batch.CronJob)
			object = m.backup
		case "monitoring.coreos.com/v1 ServiceMonitor":
			m.monitor = new(monitoring.ServiceMonitor)
			object = m.monitor
		default:
			t.Fatalf("unknown kind %+v", kind)
		}
		if err := yaml.UnmarshalStrict([]byte(document), object); err != nil {
			t.Fatalf("%s: %v", kind.Kind, err)
		}
		if service.Name != "" {
			m.services[service.Name] = &service
		}
	}
	if m.nodes == nil && m.proxies == nil || m.budget == nil {
		t.Fatal("the manifest has no pods or no disruption budget")
	}
	return m
}

// All selectors match the node pods, and port names are consistent.
func TestManifestIsConsistent(t *testing.T) {
	m := readManifest(t)
	labels := m.nodes.Spec.Template.Labels
	selectors := map[string]map[string]string{
		"nodes":  m.nodes.Spec.Selector.MatchLabels,
		"budget": m.budget.Spec.Selector.MatchLabels,
	}
	container := m.nodes.Spec.Template.Spec.Containers[0]
	ports := map[string]int32{}
	for _, port := range container.Ports {
		ports[port.Name] = port.ContainerPort
	}
	for name, service := range m.services {
		selectors[name] = service.Spec.Selector
		for _, port := range service.Spec.Ports {
			if ports[port.Name] != port.Port {
				t.Errorf("service %s has port %s %d, the pods %d", name, port.Name, port.Port, ports[port.Name])
			}
		}
	}
	for name, selector := range selectors {
		if len(selector) == 0 || fmt.Sprint(selector) != fmt.Sprint(labels) {
			t.Errorf("%s selects %v, and the pods have %v", name, selector, labels)
		}
	}
	headless := m.services[m.nodes.Spec.ServiceName]
	if headless == nil || headless.Spec.ClusterIP != core.ClusterIPNone ||
		!headless.Spec.PublishNotReadyAddresses {
		t.Error("the pods have no names before they are ready")
	}
	for _, probe := range []*core.Probe{container.LivenessProbe, container.ReadinessProbe} {
		if probe.HTTPGet.Port.StrVal != "http" {
			t.Errorf("a probe uses port %s", probe.HTTPGet.Port.StrVal)
		}
	}
}
