package recipes

import (
	"cmp"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/pages"
	"github.com/coordd/coordd/internal/testkit/process"
)

// queuedWithdrawal is the example of redis-py under a lock of python-redis-lock.
const queuedWithdrawal = `import os
import redis
from queued_lock import queued_lock, token
from withdraw import withdraw

client = redis.Redis.from_url(
    os.environ["COORDD_REDIS_URL"], ssl_ca_certs=os.environ["COORDD_TLS_CA"], socket_timeout=40)
lock = queued_lock(client, "wallet:1")
while not lock.acquire(timeout=1):
    pass
try:
    withdraw(token(client, "wallet:1", lock))
finally:
    lock.release()
try:
    print("after the release, the token is", token(client, "wallet:1", lock))
except RuntimeError:
    pass
`

// guardedExample is a section of a page that installs and runs the withdrawal.
type guardedExample struct {
	page, heading string // the page is setUpsPage by default
	// probe is a command that succeeds if the machine has what the example needs.
	probe string
	// filesOf names the section whose files are used by an example that is not on the page.
	filesOf string
	// given stands for what the reader has already, and commands for those of a missing section.
	given, commands []pages.Command
}

func setUpExamples() []guardedExample {
	skeleton := sourcePath("test/compat/internal/rehearsal/testdata/laravel.php")
	printed := []string{withdrew + " with token 34"}
	return []guardedExample{
		{heading: "redsync", probe: "go version"},
		{heading: "Redisson", probe: "command -v mvn"},
		{heading: "Jedis", probe: "command -v mvn"},
		{heading: "Spring Integration", probe: "command -v mvn"},
		{heading: "redis-py", probe: "python3 -c 'import ensurepip'"},
		{
			heading: "python-redis-lock", probe: "python3 -c 'import ensurepip'", filesOf: "redis-py",
			commands: []pages.Command{
				pages.WriteFile(0, "queued_lock.py", readSetUp("queued_lock.py")),
				pages.WriteFile(0, "queued.py", queuedWithdrawal),
				{Text: "python3 -m venv venv"},
				{Text: "venv/bin/pip install redis==8.2.1 'psycopg[binary]==3.3.11' " +
					"python-redis-lock==4.0.1"},
				{Text: "venv/bin/python queued.py", Output: printed},
			},
		},
		{heading: "node-redlock", probe: "command -v npm"},
		{heading: "node-redis", probe: "command -v npm"},
		{heading: "redlock-rb", probe: "ruby -rredlock -rconnection_pool -rpg -e ''"},
		{
			heading: "Laravel", probe: phpProbe("Illuminate"),
			given: []pages.Command{{Text: "php '" + skeleton + "' '" + sourcePath("") + "' ."}},
		},
		{
			heading: "Symfony Lock", probe: phpProbe("Symfony/Component/Lock"),
			given: []pages.Command{
				{Text: "mkdir vendor"},
				pages.WriteFile(0, "vendor/autoload.php",
					"<?php require 'Symfony/Component/Lock/autoload.php';\n"),
			},
		},
	}
}

func phpProbe(library string) string {
	return `php -r 'require "` + library + `/autoload.php"; new Redis();
		exit(extension_loaded("pdo_pgsql") ? 0 : 1);'`
}

func requireProbe(t *testing.T, probe string) {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "sh", "-c", probe).CombinedOutput()
	if err != nil {
		t.Skipf("the example is not installed: %s: %v\n%s", probe, err, output)
	}
}

// startSecureCluster starts one node with TLS and users.
func startSecureCluster(t *testing.T) *localcluster.Cluster {
	t.Helper()
	folder := t.TempDir()
	group := process.NewGroup(folder)
	t.Cleanup(func() { group.Close(5 * time.Second) })
	cluster, err := localcluster.Found(t.Context(), group,
		localcluster.Plan{Binary: coorddProgram, Folder: folder, Nodes: 1, Secure: true})
	if err != nil {
		t.Fatal(err)
	}
	return cluster
}

// startSecureNode starts a cluster with TLS and users, and returns the variables of its app.env.
func startSecureNode(t *testing.T) (node *localcluster.Node, env []string) {
	t.Helper()
	cluster := startSecureCluster(t)
	node = cluster.Nodes[0]
	url := "COORDD_REDIS_URL=" + cluster.App.RedisURL(node.RedisAddr)
	return node, append(cluster.Env(cluster.App), url)
}

func TestSetUpsWithAGuard(t *testing.T) { testWithAGuard(t, setUpExamples()) }

// testWithAGuard lets each example write as its page shows. The same program is then paused between
// its token and its write, until its TTL has really ended and a successor has written.
func testWithAGuard(t *testing.T, examples []guardedExample) {
	db := openPostgres(t)
	for i, example := range examples {
		t.Run(path.Base(cmp.Or(example.page, example.heading)), func(t *testing.T) {
			requireProbe(t, example.probe)
			// A role's tables go to the schema of its name, so the examples share none.
			role := "setup" + strconv.Itoa(i)
			openPostgres(t, "CREATE ROLE "+role+" LOGIN", "CREATE SCHEMA AUTHORIZATION "+role)
			t.Cleanup(func() {
				if _, err := db.Exec("DROP OWNED BY " + role + "; DROP ROLE " + role); err != nil {
					t.Error(err)
				}
			})
			section := readSection(t,
				cmp.Or(example.page, setUpsPage), cmp.Or(example.filesOf, example.heading))
			if example.commands != nil {
				section.Commands = example.commands
			}
			shell := example.paste(t, section.Files, role)
			commands := slices.Concat(example.given,
				readSection(t, startPage, "Setup").Commands, section.Commands)
			typeAll(t, shell, commands...)
			balance := func() int { return number(t, db, "SELECT balance FROM "+role+".accounts") }
			if got := balance(); got != 90 {
				t.Fatalf("the balance is %d after one withdrawal, want 90", got)
			}

			program := commands[len(commands)-1]
			output, succeeded := runPaused(t, shell, program.Text,
				pause{before: "coordd_fence", user: role}, func() {
					t.Parallel() // the next examples are installed while this lock expires
					typeAll(t, shell, program)
				})
			stale := strings.Contains(output, `of lock "wallet:1" is stale`)
			if got := balance(); succeeded || !stale || got != 80 {
				t.Errorf("want a refusal and the balance 80, got success %v, %d and\n%s",
					succeeded, got, output)
			}
		})
	}
}

// paste saves the example's files in an empty directory, for a new cluster and a database role.
func (e guardedExample) paste(t *testing.T, files map[string]string, role string) pages.Shell {
	t.Helper()
	_, settings := startSecureNode(t)
	if e.heading == "Laravel" {
		files[".env"], settings = strings.Join(settings, "\n")+"\n", nil
	}
	shell := pages.Shell{Dir: t.TempDir(), Env: slices.Concat(os.Environ(), settings,
		[]string{pathWithCoordd(), "COORDD_SOURCE=" + sourcePath("")},
		databaseEnv(postgresAddress(t), role))}
	for name, text := range files {
		must(os.WriteFile(filepath.Join(shell.Dir, name), []byte(text), 0o600))
	}
	return shell
}

// lateReply lets a script time out at a paused node, and then takes one lock twice.
const lateReply = `<?php
require 'coordd.php';
[, $node, $remedy] = $argv;
$redis = coordd_connect(getenv('COORDD_REDIS_URL'), getenv('COORDD_TLS_CA'));
$redis->set("$remedy:held", 'me');
coordd_token($redis, "$remedy:held", 'me');
try {
    echo coordd_token($redis, "$remedy:held", 'another value'), "\n";
} catch (RuntimeException) {
}
posix_kill((int) $node, SIGSTOP);
while (!str_contains(file_get_contents("/proc/$node/stat"), ') T ')) usleep(1000);
try {
    coordd_token($redis, "$remedy:held", 'me');
} catch (RedisException) {
    if ($remedy === 'close') $redis->close();
} finally {
    posix_kill((int) $node, SIGCONT);
}
$redis->set("$remedy:job", 'first', ['nx']);
echo $redis->set("$remedy:job", 'second', ['nx']) ? "granted twice\n" : "refused\n";
`

func TestPhpredisMustBeClosedAfterATimeout(t *testing.T) {
	requireProbe(t, `php -r 'new Redis();'`)
	node, settings := startSecureNode(t)
	run := "php late.php " + strconv.Itoa(node.PID())
	typeAll(t, pages.Shell{Dir: t.TempDir(), Env: append(os.Environ(), settings...)},
		pages.WriteFile(0, "coordd.php", readSetUp("coordd.php")),
		pages.WriteFile(0, "late.php", lateReply),
		pages.Command{Text: run + " close", Output: []string{"refused"}},
		pages.Command{Text: run + " none", Output: []string{"granted twice"}})
}

// lateToken asks for a token in another thread, and gets the reply after the work has ended. By
// then Spring's release may have locked again, so the reply proves nothing about this hold.
const lateToken = `import java.time.Duration;
import java.util.concurrent.*;

public class Late {
  static Future<Long> reply;

  public static void main(String[] args) throws Exception {
    var asked = new CompletableFuture<Void>();
    var released = new CompletableFuture<Long>();
    Locks.run("job", Duration.ZERO, (held, token) -> {
      reply = ForkJoinPool.commonPool().submit(token);
      asked.join();
    }, () -> new Locks.Attempt(() -> true, () -> true, () -> released.complete(35L), () -> {
      asked.complete(null);
      return released.join();
    }));
    try {
      System.out.println("token " + reply.get());
    } catch (ExecutionException error) {
      System.out.println("refused");
    }
  }
}
`

func TestJavaTokenFailsOnceTheWorkHasEnded(t *testing.T) {
	requireProbe(t, "command -v javac")
	typeAll(t, pages.Shell{Dir: t.TempDir(), Env: os.Environ()},
		pages.WriteFile(0, "Locks.java", readSetUp("Locks.java")),
		pages.WriteFile(0, "Late.java", lateToken),
		pages.Command{Text: "javac *.java"},
		pages.Command{Text: "java Late", Output: []string{"refused"}})
}
