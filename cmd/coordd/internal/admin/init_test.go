package admin

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/options"
)

func quietEnv() *cli.Env {
	return &cli.Env{Stdout: io.Discard, Stderr: io.Discard, Getenv: func(string) string { return "" }}
}

func runInit(t *testing.T, dir string, arguments ...string) error {
	t.Helper()
	return RunInit(t.Context(), quietEnv(), append(arguments, "--dir", dir))
}

// readTree returns the files below a directory, by their relative paths.
func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		tree[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// loadNode reads the configuration of a node as if its files were installed where they are.
func loadNode(t *testing.T, dir, host string) embedded.Config {
	t.Helper()
	config, err := embedded.LoadConfig(filepath.Join(dir, host, "coordd.toml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []*string{
		&config.UsersFile, &config.TLSCert, &config.TLSKey,
		&config.PeerTLSCert, &config.PeerTLSKey, &config.PeerTLSCA,
	} {
		*file = strings.Replace(*file, "/etc/coordd", filepath.Join(dir, host), 1)
	}
	config.DataDir = t.TempDir()
	return config
}

// mustInit runs coordd init, and returns the names of the files that have changed.
func mustInit(t *testing.T, dir, arguments string) string {
	t.Helper()
	before := readTree(t, dir)
	if err := runInit(t, dir, strings.Fields(arguments)...); err != nil {
		t.Fatalf("init %s: %v", arguments, err)
	}
	var changed []string
	for name, content := range readTree(t, dir) {
		if before[name] != content && name != recordFile {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	return strings.Join(changed, " ")
}

func mustRefuse(t *testing.T, dir, arguments string) {
	t.Helper()
	before := readTree(t, dir)
	err := runInit(t, dir, strings.Fields(arguments)...)
	if changed := !maps.Equal(before, readTree(t, dir)); err == nil || changed {
		t.Errorf("init %s: got %v, and files have changed: %t", arguments, err, changed)
	}
}

func writeFile(t *testing.T, dir, name, content string) {
	t.Helper()
	if err := replaceFile(filepath.Join(dir, name), content); err != nil {
		t.Fatal(err)
	}
}

func leafOf(t *testing.T, dir, name string) *x509.Certificate {
	t.Helper()
	return authority.Certificates([]byte(readTree(t, dir)[name]))[0]
}

func TestInitRecordsEveryFlag(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir,
		"--cluster-name prod --also lb --days 30 --data-dir /mnt/disk db1 10.0.0.2 fd00::3")
	if changed := mustInit(t, dir, ""); changed != "" {
		t.Errorf("a run without arguments changed %s", changed)
	}
	for name := range strings.FieldsSeq(mustInit(t, dir, "db1 db4")) {
		if !strings.HasPrefix(name, "db4/") && !strings.HasSuffix(name, ".env") && !isOptionalFile(name) {
			t.Errorf("adding a node changed %s", name)
		}
	}
	if changed := mustInit(t, dir, "--renew db1"); changed !=
		"db1/node.key db1/node.pem db1/server.key db1/server.pem" {
		t.Errorf("a renewal changed %s", changed)
	}
	mustInit(t, dir, "--also lb2")
	for host, expect := range map[string]int{"db1": 3, "10.0.0.2": 3, "fd00--3": 3, "db4": 0} {
		config := loadNode(t, dir, host)
		if err := config.Validate(); err != nil || config.BootstrapExpect != expect {
			t.Errorf("%s: bootstrap-expect is %d, %v", host, config.BootstrapExpect, err)
		}
		server := leafOf(t, dir, host+"/server.pem")
		if err := errors.Join(server.VerifyHostname("lb"), server.VerifyHostname("lb2")); err != nil ||
			time.Until(server.NotAfter).Round(day) != 30*day {
			t.Errorf("%s: the certificate expires at %v, %v", host, server.NotAfter, err)
		}
		if !strings.Contains(readTree(t, dir)[host+"/coordd.toml"], `"/mnt/disk"`) {
			t.Errorf("%s has another data directory", host)
		}
	}
	if readTree(t, dir)[ignoreFile] != "*\n" {
		t.Error("Git does not ignore the directory")
	}
}

func TestInitRemovesNodesAndNames(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--also lb db1 db2 db3")
	mustInit(t, dir, "--remove db1,lb db4")
	for name, content := range readTree(t, dir) {
		if name != recordFile && strings.Contains(name+content, "db1:") ||
			strings.HasPrefix(name, "db1/") {
			t.Errorf("%s still has the removed node", name)
		}
	}
	if leafOf(t, dir, "db2/server.pem").VerifyHostname("lb") == nil {
		t.Error("the certificate still has the removed name")
	}
	mustInit(t, dir, "db1")
	if loadNode(t, dir, "db1").BootstrapExpect+loadNode(t, dir, "db4").BootstrapExpect != 0 {
		t.Error("an added node could found a second cluster")
	}
}

func TestInitAppliesSettings(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "db1 db2 10.0.0.3")
	writeFile(t, dir, settingsFile, "\ufeffelection-timeout = '1s'\r\nzone = 'a'\r\n"+
		"['10.0.0.3']\r\nzone = 'b'\r\nredis-addr = '0.0.0.0:6379'\r\n")
	mustInit(t, dir, "")
	for host, zone := range map[string]string{"db1": "a", "10.0.0.3": "b"} {
		config := loadNode(t, dir, host)
		if err := config.Validate(); err != nil || config.Zone != zone ||
			config.ElectionTimeout != time.Second {
			t.Errorf("%s: zone %q, timeout %v, %v", host, config.Zone, config.ElectionTimeout, err)
		}
	}
	if !strings.Contains(readTree(t, dir)[appFile], "db2:7379,10.0.0.3:6379\n") {
		t.Error("applications do not get the changed port")
	}
	for _, invalid := range []string{
		"electon-timeout = '1s'", "election-timeout = 'soon'", "data-dir = '/x'", "[db9]\nzone = 'a'",
		"[db1]\nuser = 'a:b'", "[10.0.0.3]\nzone = 'a'", "zone =",
		"log-level = 'warning'", "log-format = 'JSON'", "gossip-addr = 'off'", "tls-key = ''",
	} {
		writeFile(t, dir, settingsFile, invalid)
		mustRefuse(t, dir, "")
	}
}

func TestInitLeavesNoCopyOfARevokedPassword(t *testing.T) {
	for _, first := range []string{"db1 db2 db3", "--kubernetes coordd"} {
		dir := t.TempDir()
		mustInit(t, dir, first)
		for _, users := range []string{"user app:old-secret\n", "user app:old-secret\nuser app:a b\n"} {
			writeFile(t, dir, usersFile, "operator ops:x\n"+users)
			mustInit(t, dir, "")
		}
		if !strings.Contains(readTree(t, dir)[appFile], "PASSWORD='a b'\n") {
			t.Error("applications do not get the new password")
		}
		writeFile(t, dir, usersFile, "operator ops:x\n# user app:old-secret\nuser app:a b\n")
		mustInit(t, dir, "--renew")
		for name, content := range readTree(t, dir) {
			if name != usersFile && strings.Contains(content, "old-secret") ||
				strings.Contains(content, digest("old-secret")) ||
				strings.HasSuffix(name, "/users") && !strings.Contains(content, "app:"+digest("a b")) {
				t.Errorf("%s has:\n%s", name, content)
			}
		}
	}
}

func TestInitNeverOverwritesAnEdit(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "db1 db2 db3")
	original := readTree(t, dir)
	key := original[gossipKeyFile]
	for name, edited := range map[string]string{
		"db1/users":        "operator ops:other\n",
		"db1/nodes-ca.pem": original["ca.pem"],
		"db1/coordd.toml":  strings.Replace(original["db1/coordd.toml"], key, "A"+key, 1),
		"app.env":          original[appFile] + "export X=1\n",
		usersFile:          "# no users\n",
		gossipKeyFile:      "",
	} {
		writeFile(t, dir, name, edited)
		mustRefuse(t, dir, "db4")
		writeFile(t, dir, name, original[name])
	}
	writeFile(t, dir, "db1/coordd.toml", original["db1/coordd.toml"]+"zone = 'a'\n")
	if changed := mustInit(t, dir, "--renew"); strings.Contains(changed, configFile) {
		t.Errorf("a renewal changed %s", changed)
	}
	mustRefuse(t, dir, "--rotate gossip-key --step 1")
	for _, name := range []string{usersFile, gossipKeyFile, settingsFile, "ca.key", "nodes-ca.pem"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		mustRefuse(t, dir, "")
		writeFile(t, dir, name, original[name])
	}
}

func TestInitRefusesWithoutWriting(t *testing.T) {
	used, chart, foreign := t.TempDir(), t.TempDir(), t.TempDir()
	mustInit(t, used, "a b c")
	mustInit(t, chart, "--kubernetes coordd")
	writeFile(t, foreign, "notes", "")
	for dir, refused := range map[string][]string{
		t.TempDir(): {
			"", "a b", "a A b", "a b ../c", "a b c;d", "a b users", "a,b,c", "admin@a", "10.0.0.256",
			"0.0.0.0", "--kubernetes x a", "--kubernetes x --data-dir /d", "--kubernetes=",
			"--namespace ops a", "--renew a", "--data-dir= a",
		},
		used: {
			"--cluster-name other d", "--kubernetes coordd", "a b d", "--remove d", "--remove a,b,c d",
			"--remove a a", "--step 1", "--rotate ca", "--rotate users --step 1", "--rotate ca --step 2",
			"--rotate ca --step 3", "--renew d",
		},
		chart:   {"a", "--kubernetes other", "--namespace ops", "--install-dir /d", "--remove coordd"},
		foreign: {"a"},
	} {
		for _, arguments := range refused {
			mustRefuse(t, dir, arguments)
		}
	}
}

// accepts reports whether a node with the files of one tree accepts a node with those of another.
func accepts(tree, other map[string]string, secret string) bool {
	if secret == gossipKeyFile {
		keys := func(tree map[string]string) []string {
			return strings.Split(tree["coordd/gossip-key"], ",")
		}
		return slices.Contains(keys(tree), keys(other)[0])
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(tree["coordd/"+secret+".pem"]))
	name := map[string]string{nodesAuthority: "node.pem", clientsAuthority: "server.pem"}[secret]
	leaf := authority.Certificates([]byte(other["coordd/"+name]))[0]
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots})
	return err == nil
}

func TestInitRotatesInCompatibleSteps(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--kubernetes coordd")
	for _, secret := range slices.Concat(rotatable, rotatable) {
		first := readTree(t, dir)
		for step := 1; step <= 3; step++ {
			before, arguments := readTree(t, dir), fmt.Sprintf("--rotate %s --step %d", secret, step)
			mustInit(t, dir, arguments)
			if mustInit(t, dir, arguments) != "" {
				t.Errorf("%s changes files when it is repeated", arguments)
			}
			stepped := readTree(t, dir)
			mustInit(t, dir, "--renew")
			for _, after := range []map[string]string{stepped, readTree(t, dir)} {
				if !accepts(before, after, secret) || !accepts(after, before, secret) {
					t.Errorf("nodes before and after %s refuse each other", arguments)
				}
			}
			mustRefuse(t, dir, fmt.Sprintf("--rotate %s --step %d", secret, (step+1)%3+1))
		}
		if last := readTree(t, dir); accepts(last, first, secret) || len(last) != len(first) {
			t.Errorf("the old %s is still accepted, or files are left over", secret)
		}
	}
}

func TestInitPrintsTheSameStepsWhenRepeated(t *testing.T) {
	for _, first := range []string{"db1 db2 db3", "--kubernetes coordd"} {
		dir := t.TempDir()
		mustInit(t, dir, first)
		report := func(arguments string) string {
			env, out := quietEnv(), new(strings.Builder)
			env.Stdout = out
			err := RunInit(t.Context(), env, append(strings.Fields(arguments), "--dir", dir))
			if err != nil {
				t.Fatal(err)
			}
			return out.String()
		}
		for _, arguments := range []string{
			"--also lb", "--rotate ca --step 1", "--rotate ca --step 2", "--rotate ca --step 3",
		} {
			if once, twice := report(arguments), report(arguments); once != twice {
				t.Errorf("%s prints\n%s\nand then\n%s", arguments, once, twice)
			}
		}
	}
}

func TestInitRecordsDaysForEachHost(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "db1 db2 db3")
	check := func(arguments string, first, second int) {
		mustInit(t, dir, arguments)
		mustInit(t, dir, "--renew")
		if f := (&folder{dir: dir}); f.daysOf("db1") != first || f.daysOf("db2") != second {
			t.Errorf("after %s: %d and %d days", arguments, f.daysOf("db1"), f.daysOf("db2"))
		}
	}
	check("--days 2 db1", 2, 365)
	check("--days 90", 90, 90)
}

func TestInitMovesAllNodes(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "a b c")
	mustInit(t, dir, "--data-dir /mnt b")
	mustInit(t, dir, "--remove a,b,c d e f")
	config, err := embedded.LoadConfig(filepath.Join(dir, "e", configFile))
	if err != nil || config.DataDir != "/mnt" || config.BootstrapExpect != 0 ||
		strings.Join(config.Join, " ") != "d:7680 e:7680 f:7680" {
		t.Errorf("got %+v, %v", config, err)
	}
}

// shellOnly converts operator.env or app.env to the form of releases up to 0.7.
func shellOnly(text string) string {
	assignments, _, _ := strings.Cut(text, exportLine)
	assignments, _, _ = strings.Cut(assignments, redisURLVariable)
	return strings.ReplaceAll(assignments, "COORDD_", "export COORDD_")
}

func TestInitKeepsTheSyntaxOfAnEnvironmentOfRelease07(t *testing.T) {
	f := &folder{dir: t.TempDir()}
	mustInit(t, f.dir, "a b c")
	if _, err := f.loadRecord(); err != nil {
		t.Fatal(err)
	}
	current := readTree(t, f.dir)
	for name, edit := range map[string]string{appFile: "", operatorFile: "export X=1\n"} {
		f.record.Written[name] = digest(shellOnly(current[name]))
		writeFile(t, f.dir, name, shellOnly(current[name])+edit)
	}
	writeFile(t, f.dir, recordFile, f.record.encode())
	// The files of further users take the syntax of app.env.
	if changed := mustInit(t, f.dir, ""); changed != userEnvDir+"/metrics.env" {
		t.Errorf("these files have changed: %s", changed)
	}
	writeFile(t, f.dir, usersFile, current[usersFile]+"user app:second\n")
	mustInit(t, f.dir, "")
	updated := readTree(t, f.dir)[appFile]
	if !strings.HasSuffix(updated, "\nexport COORDD_PASSWORD=second\n") {
		t.Errorf("after a new password: %s", updated)
	}
	if err := os.Remove(filepath.Join(f.dir, appFile)); err != nil {
		t.Fatal(err)
	}
	mustInit(t, f.dir, "")
	if got := readTree(t, f.dir)[appFile]; shellOnly(got) != updated {
		t.Errorf("after its deletion: %s", got)
	}
}

// chartOfRelease06 returns a directory whose *.env name the Service. It appends text to app.env.
func chartOfRelease06(t *testing.T, text string) string {
	t.Helper()
	f := &folder{dir: t.TempDir()}
	mustInit(t, f.dir, "--kubernetes coordd")
	if _, err := f.loadRecord(); err != nil {
		t.Fatal(err)
	}
	for name, edit := range map[string]string{appFile: text, operatorFile: ""} {
		_, rest, _ := strings.Cut(shellOnly(readTree(t, f.dir)[name]), "\n")
		former := "export COORDD_ENDPOINTS=coordd.default.svc:7379\n" + rest
		f.record.Written[name] = digest(former)
		writeFile(t, f.dir, name, former+edit)
	}
	writeFile(t, f.dir, recordFile, f.record.encode())
	return f.dir
}

func TestInitKeepsAnEditedEnvironmentOfRelease06(t *testing.T) {
	if changed := mustInit(t, chartOfRelease06(t, "export X=1\n"), ""); changed != operatorFile {
		t.Errorf("these files have changed: %s", changed)
	}
}

func TestInitKeepsOneAddressUntilAppFileIsDeleted(t *testing.T) {
	dir := chartOfRelease06(t, "")
	writeFile(t, dir, usersFile, readTree(t, dir)[usersFile]+"user app:second\n")
	mustInit(t, dir, "")
	if env := readTree(t, dir)[appFile]; !strings.Contains(env, "=coordd.default.svc:7379\n") ||
		!strings.Contains(env, "=second\n") {
		t.Errorf("after a new password: %s", env)
	}
	if err := os.Remove(filepath.Join(dir, appFile)); err != nil {
		t.Fatal(err)
	}
	mustInit(t, dir, "")
	if env := readTree(t, dir)[appFile]; !strings.Contains(env, ",coordd-2.") {
		t.Errorf("after its deletion: %s", env)
	}
}

func TestInitNamesNoPodThatAnOwnCertificateLacks(t *testing.T) {
	dir, other := chartOfRelease06(t, ""), t.TempDir()
	mustInit(t, other, "--cluster-name other coordd.default.svc")
	for _, suffix := range []string{".pem", ".key"} {
		writeFile(t, dir, "coordd/server"+suffix, readTree(t, other)["coordd.default.svc/node"+suffix])
	}
	mustInit(t, dir, "")
	for _, name := range []string{operatorFile, appFile, "coordd-app/COORDD_ENDPOINTS"} {
		if text := readTree(t, dir)[name]; !strings.Contains(text, "coordd.default.svc:7379") {
			t.Errorf("%s has %s", name, text)
		}
	}
}

// A run that ends after any of its writes is completed by repeating it.
func TestInitCompletesAnInterruptedRun(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "db1")
	for _, secret := range []string{gossipKeyFile, nodesAuthority} {
		for step := 1; step <= 3; step++ {
			arguments := fmt.Sprintf("--rotate %s --step %d", secret, step)
			r := initRequest{rotate: secret, step: options.Number{Value: step}}
			r.dir, r.given = dir, func(string) bool { return false }
			f, err := r.plan(io.Discard)
			if err != nil {
				t.Fatal(err)
			}
			for written := range f.changes {
				interrupted := t.TempDir()
				for name, content := range readTree(t, dir) {
					writeFile(t, interrupted, name, content)
				}
				for _, c := range f.changes[:written+1] {
					writeFile(t, interrupted, c.name, c.content)
				}
				mustInit(t, interrupted, arguments)
				config := loadNode(t, interrupted, "db1")
				if err := config.Validate(); err != nil {
					t.Errorf("%s, interrupted after %s: %v", arguments, f.changes[written].name, err)
				}
			}
			mustInit(t, dir, arguments)
		}
	}
}

// asRelease05 gives a directory the form in which release 0.5 wrote it.
func asRelease05(t *testing.T, dir, record string) {
	t.Helper()
	for _, name := range []string{operatorFile, appFile} {
		writeFile(t, dir, name, shellOnly(readTree(t, dir)[name]))
	}
	tree := readTree(t, dir)
	for name, content := range tree {
		switch filepath.Base(name) {
		case usersFile:
			writeFile(t, dir, name, tree[usersFile])
		case configFile:
			writeFile(t, dir, name, strings.TrimPrefix(content, header(settingsFile)))
		case settingsFile, valuesFile, ignoreFile:
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	writeFile(t, dir, recordFile, record)
}

func TestCertRenewsADirectoryOfRelease05(t *testing.T) {
	chartHosts := (&clusterRecord{Kubernetes: true, Founders: []string{"coordd"}, Namespace: "ops"}).
		chartHosts()
	for host, c := range map[string]struct{ flags, record string }{
		"db1": {"--data-dir /mnt db1", `"founders": ["db1"]`},
		"coordd": {
			"--kubernetes coordd --namespace ops",
			`"founders": ["coordd"], "kubernetes": true, "also": ["` +
				strings.Join(chartHosts, `", "`) + `"]`,
		},
	} {
		dir := t.TempDir()
		mustInit(t, dir, "--cluster-name prod --also unrecorded --days 90 "+c.flags)
		asRelease05(t, dir, `{"name": "prod", `+c.record+`}`)
		before := readTree(t, dir)
		if err := RunCert(t.Context(), quietEnv(), []string{"--dir", dir, host}); err != nil {
			t.Fatal(err)
		}
		for name, content := range before {
			base := strings.TrimSuffix(filepath.Base(name), filepath.Ext(name))
			renewed := base == "node" || base == "server"
			if changed := readTree(t, dir)[name] != content; changed != renewed && name != recordFile {
				t.Errorf("%s has changed: %t", name, changed)
			}
			if renewed && filepath.Ext(name) == ".pem" {
				had := authority.RequestOf(authority.Certificates([]byte(content))[0])
				has := authority.RequestOf(leafOf(t, dir, name))
				if len(has.Lacks(had)) > 0 || has.Life.Round(day) != had.Life.Round(day) {
					t.Errorf("%s was for %v, and is for %v", name, had, has)
				}
			}
		}
	}
}

func TestInitTellsEditedCopiesFromOutdatedOnesInRelease05(t *testing.T) {
	for edited, accepted := range map[string]bool{usersFile: true, "db1/users": false} {
		dir := t.TempDir()
		mustInit(t, dir, "db1")
		asRelease05(t, dir, `{"name": "coordd", "founders": ["db1"]}`)
		password := rand.Text()
		writeFile(t, dir, edited,
			fmt.Sprintf("operator ops:%[1]s\nuser app:%[1]s\nreader metrics:%[1]s\n", password))
		later := time.Now().Add(time.Minute)
		if err := os.Chtimes(filepath.Join(dir, edited), later, later); err != nil {
			t.Fatal(err)
		}
		if !accepted {
			mustRefuse(t, dir, "db2")
			continue
		}
		mustInit(t, dir, "db2")
		if tree := readTree(t, dir); !strings.Contains(tree["db1/users"], digest(password)) ||
			!strings.Contains(tree[appFile], password) {
			t.Error("the copies have the previous password")
		}
	}
}

func TestInitWritesTheSecretOfTheChart(t *testing.T) {
	dir := t.TempDir()
	if err := runInit(t, dir, "--kubernetes", "locks", "--namespace", "ops"); err != nil {
		t.Fatal(err)
	}
	secret := readTree(t, filepath.Join(dir, "coordd-locks"))
	for _, key := range strings.Fields(
		"users gossip-key ca.pem server.pem server.key node.pem node.key nodes-ca.pem") {
		if secret[key] == "" {
			t.Errorf("the Secret lacks %s", key)
		}
		delete(secret, key)
	}
	if len(secret) > 0 {
		t.Errorf("the Secret has %d further keys", len(secret))
	}
	const pods = "coordd-locks-0.coordd-locks-nodes.ops.svc:7379," +
		"coordd-locks-1.coordd-locks-nodes.ops.svc:7379,coordd-locks-2.coordd-locks-nodes.ops.svc:7379"
	app := readTree(t, filepath.Join(dir, "coordd-locks-app"))
	if env := readTree(t, dir)[appFile]; !strings.Contains(env, "="+pods+"\n") ||
		app["COORDD_ENDPOINTS"] != pods ||
		app["COORDD_REDIS_URL"] != "rediss://app:"+app["COORDD_PASSWORD"]+"@coordd-locks.ops.svc:7379" {
		t.Errorf("applications get %s and %q", env, app)
	}
	for _, host := range strings.Fields(
		"localhost 127.0.0.1 coordd-locks coordd-locks.ops coordd-locks.ops.svc.cluster.local") {
		if err := leafOf(t, dir, "coordd-locks/server.pem").VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
	writeFile(t, dir, settingsFile, "same-owner = ['a', 'b']\nallow-flush = true\n")
	mustInit(t, dir, "")
	const want = `["--cluster-name=coordd","--allow-flush=true","--same-owner=a","--same-owner=b"]`
	if values := readTree(t, dir)[valuesFile]; !strings.Contains(values, "initArgs: "+want) {
		t.Errorf("the values of the chart are %s", values)
	}
}
