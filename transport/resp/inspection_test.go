package resp

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport/resp/internal/stats"
	"github.com/coordd/coordd/transport/transporttest"
)

// openWithSlowKeys starts a server for a synctest bubble. A GET of a key with the prefix "slow"
// reaches the threshold of the slow log.
func openWithSlowKeys(t *testing.T) *door {
	node := transporttest.NewFrozenNode()
	node.Intercept = func(_ context.Context, ops []command.Op) error {
		if get, ok := ops[0].(command.Get); ok && strings.HasPrefix(get.Name.Key, "slow") {
			time.Sleep(stats.SlowThreshold)
		}
		return nil
	}
	return openInProcess(t, node, nil)
}

func TestSlowRequestsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := openWithSlowKeys(t).dial()
		client.want("CLIENT SETNAME worker", "+OK")
		client.want("SLOWLOG GET", "[]")
		client.want("LATENCY LATEST", "[]")
		client.want("GET quick", "nil")
		long := strings.Repeat("x", 200)
		for i := range stats.SlowLogLength + 2 {
			client.want(fmt.Sprintf("GET slow-%d-%s", i, long), "nil")
		}
		client.want("SLOWLOG LEN", fmt.Sprintf(":%d", stats.SlowLogLength))
		latest := client.do("SLOWLOG GET 1")
		if len(latest.Elements) != 1 || len(latest.Elements[0].Elements) != 6 {
			t.Fatalf("SLOWLOG GET 1 = %s", show(latest))
		}
		entry := latest.Elements[0].Elements
		wantKey := (fmt.Sprintf("slow-%d-", stats.SlowLogLength+1) + long)[:stats.MaxArgumentBytes]
		if entry[0].Integer != stats.SlowLogLength+1 ||
			entry[2].Integer < stats.SlowThreshold.Microseconds() ||
			!strings.HasPrefix(show(entry[3]), `["GET" "`+wantKey+"... (") ||
			string(entry[5].Text) != "worker" {
			t.Errorf("the latest entry is %s", show(latest))
		}
		client.wantPrefix("LATENCY LATEST", `[["command" :`)
		if history := client.do("LATENCY HISTORY command"); len(history.Elements) == 0 {
			t.Error("LATENCY HISTORY is empty")
		}
		histogram := client.do("LATENCY HISTOGRAM get")
		if got := show(histogram); !strings.HasPrefix(got,
			fmt.Sprintf(`["get" ["calls" :%d "histogram_usec" [`, stats.SlowLogLength+3)) {
			t.Errorf("LATENCY HISTOGRAM = %s", got)
		}
		client.wantPrefix("INFO commandstats",
			`"# Commandstats\r\ncmdstat_client|setname:calls=1,`)
		client.want("CONFIG RESETSTAT", "+OK")
		client.want("LATENCY HISTOGRAM get", "[]")
		client.want("SLOWLOG RESET", "+OK")
		client.want("SLOWLOG LEN", ":0")
		client.want("LATENCY RESET", ":1")
		client.want("LATENCY HISTORY command", "[]")
	})
}

// MONITOR and SLOWLOG must not reveal passwords or session secrets.
func TestSecretsAreRedacted(t *testing.T) {
	const hidden = "s3cret"
	checked := 0
	for _, r := range allRows {
		if !strings.Contains(r.usage, "secret") && !strings.Contains(r.usage, "password") {
			continue
		}
		checked++
		usage := regexp.MustCompile(`secret|password`).ReplaceAllString(r.usage, hidden)
		words := regexp.MustCompile(`[^\s\[\]<>|]+`).FindAllString(r.name+" "+usage, -1)
		var argv [][]byte
		for _, word := range words {
			argv = append(argv, []byte(word))
		}
		for _, argument := range r.withoutSecrets(argv) {
			if string(argument) == hidden {
				t.Errorf("%s shows its secret: %s", r.fullName(), joinWords(r.withoutSecrets(argv)))
			}
		}
	}
	if checked < 10 {
		t.Errorf("only %d commands have a secret", checked)
	}
}

var userAndOperator = []access.User{
	{Name: "app", Passwords: []string{"pa55"}},
	{Name: "root", Passwords: []string{"r00t"}, Operator: true},
}

func TestMonitorShowsRequestsToOperators(t *testing.T) {
	t.Parallel()
	d := openDoor(t, func(config *setup) { config.Users = userAndOperator })
	operator, client := d.dial(), d.dial()
	operator.want("AUTH root r00t", "+OK")
	operator.want("MONITOR", "+OK")
	client.want("AUTH app pa55", "+OK")
	client.wantPrefix("MONITOR", "-NOPERM")
	client.want("SELECT 3", "+OK")
	client.doArguments("SET", "a", "x\"\n\x01")
	for _, want := range []string{
		`0 ADDRESS] "AUTH" "(redacted)" "(redacted)"`, `0 ADDRESS] "MONITOR"`,
		`0 ADDRESS] "SELECT" "3"`, `3 ADDRESS] "SET" "a" "x\"\n\x01"`,
	} {
		want = strings.ReplaceAll(want, "ADDRESS", client.conn.LocalAddr().String())
		if got := string(operator.next().Text); !strings.HasSuffix(got, " ["+want) {
			t.Errorf("MONITOR shows %s, want %s", got, want)
		}
	}
	operator.send(request("RESET"))
	for got := ""; got != "+RESET"; got = show(operator.next()) {
		if strings.HasPrefix(got, "-") {
			t.Fatal(got)
		}
	}
	client.want("GET a", `"x\"\n\x01"`)
	operator.want("AUTH root r00t", "+OK")
}

// A monitor that does not read is disconnected, so it cannot exhaust the node's memory.
func TestMonitorsThatDoNotReadAreClosed(t *testing.T) {
	d := openDoor(t, func(config *setup) { config.OutputBytes = 64 << 10 })
	operator, client := d.dial(), d.dial()
	operator.want("MONITOR", "+OK")
	big := strings.Repeat("x", 60_000)
	eventually(t, "the monitor is closed", func() bool {
		client.doArguments("SET", "a", big)
		return d.server.Stats().Clients == 1
	})
}

func TestUsersAreShownWithoutPasswords(t *testing.T) {
	t.Parallel()
	d := openDoor(t, func(config *setup) { config.Users = userAndOperator })
	operator, client := d.dial(), d.dial()
	operator.want("AUTH root r00t", "+OK")
	client.want("AUTH app pa55", "+OK")
	client.want("ACL WHOAMI", `"app"`)
	client.wantPrefix("ACL LIST", "-NOPERM")
	client.wantPrefix("ACL GETUSER root", "-NOPERM")
	client.wantPrefix("ACL GETUSER app", `["flags" ["on"] "passwords" [] "commands" "+@all -`)
	operator.want("ACL USERS", `["app" "root"]`)
	operator.want("ACL GETUSER nobody", "nil")
	list := operator.do("ACL LIST")
	rules := string(list.Elements[0].Text)
	if string(list.Elements[1].Text) != "user root on ~* &* +@all" {
		t.Errorf("ACL LIST is %s", show(list))
	}
	for _, r := range allRows {
		if r.children != nil {
			continue
		}
		shown := slices.Contains(strings.Fields(rules), "-"+r.fullName())
		count := max(r.arity, -r.arity)
		words := strings.Split(r.fullName(), "|")
		words = append(words, slices.Repeat([]string{"x"}, count)...)[:count]
		if r.name == "quit" || r.name == "reset" || strings.HasSuffix(r.name, "subscribe") ||
			slices.Contains([]string{"auth", "hello", "reply", "getuser", "dryrun"}, r.name) {
			continue
		}
		refused := strings.HasPrefix(show(client.doArguments(words...)), "-NOPERM")
		if refused != shown {
			t.Errorf("%s: denied in ACL LIST = %t, refused = %t", r.fullName(), shown, refused)
		}
	}
}

func TestIntrospectionCommands(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client := d.dial()
	client.want("RANDOMKEY", "nil")
	client.want("INFO keyspace", `"# Keyspace\r\n"`)
	client.want("SET number 12 PX 5000", "+OK")
	client.want("SET text 012", "+OK")
	client.want("SET long "+strings.Repeat("x", 45), "+OK")
	client.want("SELECT 5", "+OK")
	client.want("SET other 1", "+OK")
	client.want("INFO keyspace",
		`"# Keyspace\r\ndb0:keys=3,expires=1,avg_ttl=5000\r\ndb5:keys=1,expires=0,avg_ttl=0\r\n"`)
	client.want("RANDOMKEY", `"other"`)
	client.want("SELECT 0", "+OK")
	for request, reply := range map[string]string{
		"OBJECT ENCODING number": `"int"`, "OBJECT ENCODING text": `"embstr"`,
		"OBJECT ENCODING long": `"raw"`, "OBJECT ENCODING none": "nil", "OBJECT REFCOUNT text": ":1",
		"OBJECT IDLETIME text": "-ERR coordd does not track key accesses",
		"OBJECT IDLETIME none": "nil", "MEMORY USAGE text": fmt.Sprintf(":%d", rowBytes+3),
		"MEMORY USAGE text SAMPLES 5": fmt.Sprintf(":%d", rowBytes+3), "MEMORY USAGE none": "nil",
		"MEMORY USAGE text FOO 5": "-ERR syntax error", "MODULE LIST": "[]",
		"ACL WHOAMI": `"default"`, "ACL CAT nosuch": "-ERR Unknown category 'nosuch'",
		"ACL LIST": `["user default on nopass ~* &* +@all"]`,
	} {
		client.want(request, reply)
	}
	seen := map[string]bool{}
	eventually(t, "RANDOMKEY has returned every key", func() bool {
		seen[string(client.do("RANDOMKEY").Text)] = true
		return len(seen) == 3
	})
	client.want("MULTI", "+OK")
	client.want("OBJECT ENCODING number", "+QUEUED")
	client.want("RANDOMKEY", "+QUEUED")
	client.wantPrefix("EXEC", `["int" "`)
	if saved := client.do("LASTSAVE").Integer; time.Since(time.Unix(saved, 0)) > time.Minute {
		t.Errorf("LASTSAVE = %d", saved)
	}
}
