package sdk

import (
	"context"
	"database/sql"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/guard/servers"
)

var distFlag = flag.String("dist", "", "the absolute path of the files of deploy/release to test")

// checkout is the root of the repository.
const checkout = "../../.."

// deployment is what a user has before installing a package.
type deployment struct {
	dist     string
	env      []string // the variables of app.env, and the address of the database
	operator *client.Client
	database *sql.DB

	databaseAddress string
}

func TestInstalledPackages(t *testing.T) {
	d := deploy(t)
	t.Run("python", func(t *testing.T) {
		dir := installPython(t, globOne(t, d.dist, "*.whl"), gunicorn, celery)
		for _, form := range []string{"threads", "asyncio"} {
			t.Run(form, func(t *testing.T) { d.pauseHolder(t, dir, python(dir), "write.py", form) })
		}
		t.Run("gunicorn", func(t *testing.T) { d.testGunicorn(t, dir) })
		t.Run("celery", func(t *testing.T) { d.testCelery(t, dir) })
		t.Run("jobs-and-pool", d.pythonSharer(t, dir).testJobsAndPool)
	})
	t.Run("git", func(t *testing.T) {
		dir := installPython(t, "git+file://"+clone(t)+"#subdirectory=sdk/python")
		d.pauseHolder(t, dir, python(dir), "write.py", "threads")
	})
	t.Run("node", func(t *testing.T) {
		dir := installNode(t, d.dist)
		t.Run("import", func(t *testing.T) { d.pauseHolder(t, dir, "node", "write.mjs") })
		t.Run("require", func(t *testing.T) { d.pauseHolder(t, dir, "node", "write.cjs") })
		t.Run("jobs-and-pool", d.nodeSharer(t, dir).testJobsAndPool)
	})
	t.Run("java", func(t *testing.T) {
		dir := installJava(t, d.dist)
		d.pauseHolder(t, dir, "java", "-cp", ".:lib/*", "Write")
		t.Run("jobs-and-pool", d.javaSharer(t, dir).testJobsAndPool)
	})
	t.Run("samples", d.testSamples) // last, because the tests above count the cluster's sessions
}

func deploy(t *testing.T) *deployment {
	ctx := context.WithoutCancel(t.Context())
	d, binary, group, dir := prepare(t)
	plan := localcluster.Plan{Binary: binary, Folder: dir, Nodes: 3, Secure: true}
	cluster, err := localcluster.Found(ctx, group, plan)
	check(t, err)
	d.operator, err = client.Dial(ctx, client.Options{
		Endpoints: cluster.Endpoints(), TLS: cluster.Operator.TLS,
		Username: cluster.Operator.User, Password: cluster.Operator.Password,
	})
	check(t, err)
	t.Cleanup(func() { _ = d.operator.Close() })
	d.env = append(cluster.Env(cluster.App), d.env...)
	return d
}

// prepare returns a deployment without a cluster, and what is needed to start one.
func prepare(t *testing.T) (d *deployment, binary string, group *process.Group, dir string) {
	ctx := context.WithoutCancel(t.Context())
	d = &deployment{dist: *distFlag}
	// The database runs as another user, who cannot enter a directory of t.TempDir.
	dir, err := os.MkdirTemp("", "coordd-sdk-")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	if d.dist == "" {
		d.dist = buildPackages(t)
		binary, err = localcluster.Build(ctx, dir)
		check(t, err)
	} else {
		run(t, dir, "tar", "-xzf", globOne(t, d.dist, "*-"+runtime.GOOS+"-"+runtime.GOARCH+".tar.gz"))
		binary = globOne(t, dir, "coordd-*/coordd")
	}

	group = process.NewGroup(dir)
	t.Cleanup(func() { group.Close(5 * time.Second) })
	postgres, err := servers.StartPostgreSQL(ctx, group, dir)
	check(t, err)
	d.databaseAddress = postgres.Address
	d.database, err = sql.Open("pgx", servers.PostgreSQLAt(postgres.Address))
	check(t, err)
	t.Cleanup(func() { _ = d.database.Close() })
	migration := run(t, dir, binary, "guard-sql", "postgresql")
	_, err = d.database.Exec(migration + "; CREATE TABLE writes (name text, token bigint)")
	check(t, err)
	steps, err := os.ReadFile("testdata/share/schema.sql")
	check(t, err)
	_, err = d.database.Exec(string(steps))
	check(t, err)
	d.env = databaseEnv(postgres.Address)
	return d, binary, group, dir
}

func databaseEnv(address string) []string {
	return []string{
		"DATABASE_URL=" + servers.PostgreSQLAt(address),
		"JDBC_URL=jdbc:postgresql://" + address + "/postgres?user=guard",
	}
}

// start starts a program of the user, and stops it at the end of the test.
func (d *deployment) start(t *testing.T, spec process.Spec) *process.Process {
	t.Helper()
	group := process.NewGroup(t.TempDir())
	spec.Name, spec.Env = "program", slices.Concat(d.env, spec.Env)
	started, err := group.Start(spec)
	check(t, err)
	t.Cleanup(func() {
		group.Close(10 * time.Second)
		if t.Failed() {
			t.Logf("the log of %s ends with:\n%s", spec.Args, started.LogTail(40))
		}
	})
	return started
}

// writtenTokens returns the tokens of the writes under a lock, in the order of the writes.
func (d *deployment) writtenTokens(t *testing.T, name string) []string {
	t.Helper()
	const query = "SELECT coalesce(string_agg(token::text, ' ' ORDER BY ctid), '') " +
		"FROM writes WHERE name = $1"
	var tokens string
	check(t, d.database.QueryRow(query, name).Scan(&tokens))
	return strings.Fields(tokens)
}

// run runs a command in a directory, and returns its standard output.
func run(t *testing.T, dir, program string, arguments ...string) string {
	t.Helper()
	var stderr strings.Builder
	command := exec.CommandContext(t.Context(), program, arguments...)
	command.Dir, command.Stderr = dir, &stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", command, err, output, &stderr)
	}
	return string(output)
}

func globOne(t *testing.T, dir, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s in %s matches %v (%v), want one file", pattern, dir, files, err)
	}
	return files[0]
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
