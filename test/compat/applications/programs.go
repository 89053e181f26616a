package applications

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/compat/foreign"
)

var (
	instances = []string{"a", "b"}
	// redissonVersions has a version for each instance.
	redissonVersions = []string{"3.45.0", "4.9.0"}
)

// install downloads the applications' dependencies, unless it has done so before.
func install(ctx context.Context, sources string) error {
	var spring [][]string
	for _, version := range redissonVersions {
		spring = append(spring, []string{
			"mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=target/" + version,
			"-Dredisson.version=" + version,
		})
	}
	for _, each := range []struct {
		name, list, output string
		commands           [][]string
	}{
		{"celery", "requirements.txt", ".venv", [][]string{
			{"python3", "-m", "venv", ".venv"},
			{".venv/bin/python", "-m", "pip", "install", "--quiet", "-r", "requirements.txt"},
		}},
		{"bullmq", "package.json", "node_modules", [][]string{
			{"npm", "install", "--no-audit", "--no-fund"},
		}},
		{"spring", "pom.xml", "target", spring},
	} {
		dir := filepath.Join(sources, each.name)
		mark := filepath.Join(dir, each.output, "prepared")
		err := foreign.Once(filepath.Join(dir, each.list), mark, func() error {
			for _, argv := range each.commands {
				if err := foreign.Run(ctx, dir, argv[0], argv[1:]...); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return foreign.Run(ctx, filepath.Join(sources, "spring"), "javac", "-J-XX:TieredStopAtLevel=1",
		"-proc:none", "-cp", "target/"+redissonVersions[0]+"/*", "-d", "target/classes", "Shop.java")
}

func (c *campaign) startApplications() error {
	in := func(path string) string { return filepath.Join(c.Sources, path) }
	for i, instance := range instances {
		for name, argv := range map[string][]string{
			"celery": {in("celery/.venv/bin/python"), in("celery/shop.py"), c.sticky},
			"bullmq": {"node", in("bullmq/shop.mjs"), c.balancer},
			"spring": {
				"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
				in("spring/target/classes") + ":" + in("spring/target/"+redissonVersions[i]+"/*"), "Shop",
				c.balancer,
			},
		} {
			argv = append(argv, instance, c.history.Name(), fmt.Sprint(ttl.Milliseconds()))
			if _, err := c.start(name+"-"+instance, argv...); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *campaign) start(name string, argv ...string) (*process.Process, error) {
	path, err := exec.LookPath(argv[0])
	if err != nil {
		return nil, err
	}
	return c.Group.Start(process.Spec{Name: name, Path: path, Args: argv[1:]})
}
