//go:build integration && linux

package platform

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// rootVariable gives the root of the checkout to the process that runs in the namespaces.
const rootVariable = "PLATFORM_TEST_ROOT"

// template is what the platform takes from the shipped template and Dockerfile. Numbers without a
// unit are seconds, as in CloudFormation.
type template struct {
	container   containerDefinition
	targetGroup targetGroup
	deployment  deploymentConfiguration
	parameters  map[string]parameter
	conditions  map[string]any
	recordTTL   time.Duration
	user        string // UID:GID
	volume      string
	// checks must succeed before the node starts, and gate waits for the node.
	checks []sidecar
	gate   sidecar
	// Both have the form NAME=value. environment adds the template's variables, except the bundle.
	imageEnvironment, environment []string
}

type parameter struct {
	Default        string   `yaml:"Default"`
	AllowedValues  []string `yaml:"AllowedValues"`
	AllowedPattern string   `yaml:"AllowedPattern"`
}

type containerDefinition struct {
	Name         string `yaml:"Name"`
	StartTimeout int    `yaml:"StartTimeout"`
	StopTimeout  int    `yaml:"StopTimeout"`
	Secrets      []struct {
		Name      string `yaml:"Name"`
		ValueFrom any    `yaml:"ValueFrom"`
	} `yaml:"Secrets"`
	Environment []struct {
		Name  string `yaml:"Name"`
		Value string `yaml:"Value"`
	} `yaml:"Environment"`
	HealthCheck struct {
		Command     []string `yaml:"Command"`
		Interval    int      `yaml:"Interval"`
		Timeout     int      `yaml:"Timeout"`
		Retries     int      `yaml:"Retries"`
		StartPeriod int      `yaml:"StartPeriod"`
	} `yaml:"HealthCheck"`
}

// sidecar is another container of the node's image.
type sidecar struct {
	Name      string       `yaml:"Name"`
	Essential bool         `yaml:"Essential"`
	Command   []string     `yaml:"Command"`
	DependsOn []dependency `yaml:"DependsOn"`
}

type dependency struct {
	ContainerName string `yaml:"ContainerName"`
	Condition     any    `yaml:"Condition"`
}

type targetGroup struct {
	Protocol  string `yaml:"HealthCheckProtocol"`
	Port      string `yaml:"HealthCheckPort"`
	Path      string `yaml:"HealthCheckPath"`
	Interval  int    `yaml:"HealthCheckIntervalSeconds"`
	Timeout   int    `yaml:"HealthCheckTimeoutSeconds"`
	Healthy   int    `yaml:"HealthyThresholdCount"`
	Unhealthy int    `yaml:"UnhealthyThresholdCount"`
}

type deploymentConfiguration struct {
	MinimumPercent int `yaml:"MinimumHealthyPercent"`
	MaximumPercent int `yaml:"MaximumPercent"`
}

func readTemplate(t *testing.T) (read template) {
	deploy := filepath.Join(os.Getenv(rootVariable), "deploy")
	var document yaml.Node
	must(t, yaml.Unmarshal([]byte(readFile(t, filepath.Join(deploy, "aws/ecs-fargate.yaml"))),
		&document))
	var containers []yaml.Node
	var addressRecords []struct {
		TTL int `yaml:"TTL"`
	}
	for path, target := range map[string]any{
		"Parameters": &read.parameters,
		"Conditions": &read.conditions,
		"Resources.TaskDefinition.Properties.ContainerDefinitions": &containers,
		"Resources.TargetGroup.Properties":                         &read.targetGroup,
		"Resources.Service.Properties.DeploymentConfiguration":     &read.deployment,
		"Resources.NodesName.Properties.DnsConfig.DnsRecords":      &addressRecords,
	} {
		node := &document
		for key := range strings.SplitSeq(path, ".") {
			var fields map[string]yaml.Node
			must(t, node.Decode(&fields))
			node = new(fields[key])
		}
		must(t, node.Decode(target))
		if target != any(&containers) {
			requireComplete(t, path, reflect.ValueOf(target).Elem())
		}
	}
	read.readContainers(t, containers)
	read.recordTTL = seconds(addressRecords[0].TTL)

	dockerfile := readFile(t, filepath.Join(deploy, "container/Dockerfile"))
	instruction := func(name string) string {
		match := regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindStringSubmatch(dockerfile)
		if match == nil {
			t.Fatalf("the Dockerfile has no %s", name)
		}
		return match[1]
	}
	read.user, read.volume = instruction("USER"), instruction("VOLUME")
	read.imageEnvironment = strings.Fields(instruction("ENV"))
	read.environment = slices.Clone(read.imageEnvironment)
	for _, variable := range read.container.Environment {
		read.environment = append(read.environment, variable.Name+"="+variable.Value)
	}
	return read
}

// readContainers takes the first container for that of the node.
func (read *template) readContainers(t *testing.T, containers []yaml.Node) {
	must(t, containers[0].Decode(&read.container))
	requireComplete(t, "ContainerDefinitions", reflect.ValueOf(read.container))
	var first sidecar
	must(t, containers[0].Decode(&first))
	for _, node := range containers[1:] {
		other := sidecar{Essential: true} // the default of ECS
		must(t, node.Decode(&other))
		switch {
		case slices.Contains(first.DependsOn, dependency{other.Name, "SUCCESS"}) && !other.Essential:
			read.checks = append(read.checks, other)
		case len(other.DependsOn) == 1 && other.DependsOn[0].ContainerName == first.Name &&
			read.gate.Name == "":
			read.gate = other
		default:
			t.Fatalf("the model does not know the purpose of the container %s", other.Name)
		}
	}
}

// requireComplete fails if the template lacks a value, for which AWS would use a default that the
// model does not know.
func requireComplete(t *testing.T, path string, value reflect.Value) {
	switch value.Kind() {
	case reflect.Struct:
		for field, inner := range value.Fields() {
			requireComplete(t, path+"."+field.Tag.Get("yaml"), inner)
		}
	case reflect.Slice:
		for i := range value.Len() {
			requireComplete(t, path, value.Index(i))
		}
	}
	if value.IsZero() {
		t.Fatalf("the template lacks %s", path)
	}
}
