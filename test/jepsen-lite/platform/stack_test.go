//go:build integration && linux

package platform

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/checkout"
)

const (
	secretARN = "arn:aws:secretsmanager:us-east-1:123456789012:secret:coordd-AbCdEf"

	versionParameter, tasksParameter = "BundleVersion", "Tasks"
	foundingParameter                = "FoundingVersion"
)

// stack is the state of CloudFormation and Secrets Manager.
type stack struct {
	parameters map[string]string
	// bundles has each version of the secret under its ID, and the newest also under "".
	bundles map[string]string
}

func (s *service) createStack() {
	s.stack = stack{parameters: map[string]string{}, bundles: map[string]string{}}
	for name, parameter := range s.template.parameters {
		s.stack.parameters[name] = parameter.Default
	}
	s.setParameter("Bundle", secretARN)
}

// checkParameter returns an error if CloudFormation would refuse the value.
func (s *service) checkParameter(name, value string) error {
	rule, exists := s.template.parameters[name]
	switch {
	case !exists:
		return fmt.Errorf("the template has no parameter %s", name)
	case rule.AllowedValues != nil && !slices.Contains(rule.AllowedValues, value),
		rule.AllowedPattern != "" &&
			!regexp.MustCompile("^(?:"+rule.AllowedPattern+")$").MatchString(value):
		return fmt.Errorf("the template refuses %s=%s", name, value)
	}
	return nil
}

// setParameter affects the instances that start from now on. It starts and stops none.
func (s *service) setParameter(name, value string) {
	s.t.Helper()
	must(s.t, s.checkParameter(name, value))
	s.stack.parameters[name] = value
}

// allowFounding lets the tasks of the current bundle run before they are ready.
func (s *service) allowFounding() {
	s.setParameter(foundingParameter, s.stack.parameters[versionParameter])
}

func TestGateOpensOnlyForFounding(t *testing.T) {
	t.Setenv(rootVariable, checkout.Root(t.Context()))
	s := &service{t: t, template: readTemplate(t)}
	for _, version := range []string{"", strings.Repeat("1", 32)} {
		s.createStack()
		s.setParameter(versionParameter, version)
		if !s.isGated() {
			t.Errorf("version %q: the gate is open by default", version)
		}
		s.allowFounding()
		if s.isGated() {
			t.Errorf("version %q: the first tasks cannot find each other", version)
		}
		s.setParameter(versionParameter, strings.Repeat("2", 32))
		if !s.isGated() {
			t.Errorf("version %q: the gate stays open for the next version", version)
		}
	}
}

// tasks returns the number of instances that the platform keeps running.
func (s *service) tasks() int {
	tasks, err := strconv.Atoi(s.stack.parameters[tasksParameter])
	must(s.t, err)
	return tasks
}

// storeBundle stores the bundle in a directory of coordd init, and returns the new version's ID.
func (s *service) storeBundle(dir string) string {
	version := fmt.Sprintf("00000000-0000-4000-8000-%012d", len(s.stack.bundles))
	bundle := readFile(s.t, s.path(dir, "bundle"))
	s.stack.bundles[version], s.stack.bundles[""] = bundle, bundle
	return version
}

// deployedBundle returns the version of the secret that the task definition names. ECS expects
// either the secret's ARN, or ARN:JSON-KEY:VERSION-STAGE:VERSION-ID.
func (s *service) deployedBundle() string {
	reference := s.evaluate(s.template.container.Secrets[0].ValueFrom)
	version, hasVersion := strings.CutPrefix(reference, secretARN+":::")
	if reference == secretARN {
		return s.stack.bundles[""]
	}
	if !hasVersion || version == "" || s.stack.bundles[version] == "" {
		s.t.Fatalf("the task definition names no version of the secret: %s", reference)
	}
	return s.stack.bundles[version]
}

// evaluate returns the value of an expression of the template. A condition gives "true" or "false".
func (s *service) evaluate(expression any) string {
	if text, isText := expression.(string); isText {
		return text
	}
	call, _ := expression.(map[string]any)
	for function, argument := range call {
		list, _ := argument.([]any)
		switch function {
		case "Ref":
			return s.stack.parameters[s.evaluate(argument)]
		case "Fn::Sub":
			return os.Expand(s.evaluate(argument), func(name string) string {
				return s.stack.parameters[name]
			})
		case "Fn::Equals":
			return strconv.FormatBool(s.evaluate(list[0]) == s.evaluate(list[1]))
		case "Fn::If":
			if s.evaluate(s.template.conditions[s.evaluate(list[0])]) == "true" {
				return s.evaluate(list[1])
			}
			return s.evaluate(list[2])
		}
	}
	s.t.Fatalf("the model cannot evaluate %v", expression)
	return ""
}
