package admin

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

// steps collects the lines of a report.
type steps struct{ strings.Builder }

func (s *steps) linef(format string, values ...any) {
	_, _ = fmt.Fprintf(s, format+"\n", values...)
}

// report says which files have changed, and what is left to do.
func (f *folder) report(out io.Writer) error {
	c, s := f.record, new(steps)
	var changed []string
	for _, change := range f.changes {
		if change.name != recordFile {
			changed = append(changed, f.path(change.name))
		}
	}
	switch {
	case f.isNew:
		s.linef("The files of a new cluster, %s, are in %s. Keep that directory secret.", c.Name, f.dir)
	case len(changed) == 0:
		s.linef("The files of cluster %s in %s are up to date.", c.Name, f.dir)
	default:
		s.linef("These files of cluster %s have changed:\n\n  %s", c.Name, strings.Join(changed, "\n  "))
	}
	for _, note := range f.notes {
		s.linef("\n%s", note)
	}
	if c.Kubernetes {
		f.kubernetesSteps(s)
	} else {
		f.machineSteps(s)
	}
	if f.changeOf(appFile) != nil || f.changeOf(clientsAuthority+".pem") != nil {
		s.linef("\nApplications need the current %s and %s.", f.path(appFile),
			f.path(clientsAuthority+".pem"))
	}
	if len(changed) > 0 {
		source := f.path(operatorFile)
		if source == operatorFile { // a shell would look it up in PATH
			source = "./" + source
		}
		s.linef("\nThen check the cluster:\n\n  . %s\n  coordd status --check", shellWord(source))
	}
	for _, secret := range rotatable {
		if step := c.Rotations[secret]; step > 0 {
			s.linef("\n%s is at step %d of 3. When every node and client has the new files, run:\n\n"+
				"  coordd init --dir %s --rotate %s --step %d", secret, step, shellWord(f.dir), secret, step+1)
		}
	}
	_, err := io.WriteString(out, s.String())
	return err
}

// changedFiles returns the changed files of a node, quoted for a shell.
func (f *folder) changedFiles(host string) (paths []string) {
	for _, c := range f.changes {
		if path.Dir(c.name) == nodeFile(host, "") {
			paths = append(paths, shellWord(f.path(c.name)))
		}
	}
	return paths
}

// needsNoRestart matches the lines of a config file that a node reloads, or needs only to start.
var needsNoRestart = regexp.MustCompile(`(?m)^(#|gossip-key |join |bootstrap-expect ).*\n`)

func (f *folder) machineSteps(s *steps) {
	for _, node := range f.record.Nodes {
		files := f.changedFiles(node.Host)
		if len(files) == 0 {
			continue
		}
		host, config := node.Host, f.changeOf(nodeFile(node.Host, configFile))
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		target, action := shellWord(host+":node"), "reload"
		if f.isNew || slices.Contains(f.added, node.Host) {
			action = "enable --now"
			s.linef("\nInstall the package on %s. Copy its files, and install them there as root:\n",
				node.Host)
			s.linef("  scp -r %s %s", shellWord(f.path(nodeFile(node.Host, ""))), target)
		} else {
			s.linef("\nCopy the changed files to %s, and install them there as root:\n", node.Host)
			s.linef("  ssh %s mkdir -m 700 node && scp %s %s", node.Host, strings.Join(files, " "), target)
			if config != nil && needsNoRestart.ReplaceAllString(config.previous, "") !=
				needsNoRestart.ReplaceAllString(config.content, "") {
				action = "restart"
			}
		}
		s.linef("  install -o root -g coordd -m 640 node/* %s && rm -r node", shellWord(node.InstallDir))
		s.linef("  systemctl %s coordd", action)
		if action == "restart" {
			s.linef("\nWait until \"coordd status --check\" passes before you restart another node.")
		} else if slices.Contains(f.added, node.Host) {
			s.linef("\nThe node at %s waits to be added. \"coordd members\" prints the command.", node.Host)
		}
	}
}

func (f *folder) kubernetesSteps(s *steps) {
	c, name := f.record, f.record.Founders[0]
	namespace := " --namespace " + c.Namespace
	secret := "kubectl create secret generic " + name + namespace + " --from-file " +
		shellWord(f.path(name))
	chart := cmp.Or(c.Release, "RELEASE") + " deploy/helm/coordd" + namespace + " --values " +
		shellWord(f.path(valuesFile))
	if f.isNew {
		s.linef("\nCreate the Secret, and install the chart with your image:\n")
		s.linef("  %s\n  helm install %s --set image=IMAGE", secret, chart)
		return
	}
	if len(f.changedFiles(name)) > 0 {
		s.linef("\nReplace the Secret. The nodes load it within about three minutes:\n")
		s.linef("  %s --dry-run=client -o yaml | kubectl replace -f -", secret)
	}
	if f.changeOf(nodeFile(name, gossipKeyFile)) != nil {
		s.linef("\nPods read the gossip key only when they start:\n")
		s.linef("  kubectl rollout restart statefulset/%s%s", name, namespace)
	}
	// A release of 0.5 already has the cluster name, which is the first flag.
	if values := f.changeOf(valuesFile); values != nil &&
		(values.previous != "" || strings.Count(values.content, `"--`) > 1) {
		s.linef("\nApply the values. A changed setting restarts the pods:\n")
		s.linef("  helm upgrade %s --reuse-values", chart)
	}
}
