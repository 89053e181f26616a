//go:build integration

package lua_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
)

// realRedis starts a redis-server and connects to it, or skips the test if there is none.
func realRedis(t *testing.T) *redisConnection {
	t.Helper()
	address, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	spec, err := localcluster.RedisSpec("redis", address, "")
	if err != nil {
		t.Skip(err)
	}
	group := process.NewGroup(t.TempDir())
	t.Cleanup(func() { group.Close(time.Second) })
	if _, err := localcluster.StartServer(t.Context(), group, spec, address); err != nil {
		t.Fatal(err)
	}
	connection, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = connection.Close() })
	redis := &redisConnection{t, connection, bufio.NewReader(connection)}
	if version := redis.version(); !strings.HasPrefix(version, "7.0.") {
		t.Logf("the recordings are of Redis 7.0.15; this one is %s, so wording may differ", version)
	}
	return redis
}

type redisConnection struct {
	t          *testing.T
	connection net.Conn
	reader     *bufio.Reader
}

func (r *redisConnection) version() string {
	info := string(r.do("info", "server").Text)
	_, after, _ := strings.Cut(info, "redis_version:")
	version, _, _ := strings.Cut(after, "\r\n")
	return version
}

// do sends one command and reads its reply.
func (r *redisConnection) do(argv ...string) command.Reply {
	r.t.Helper()
	_ = r.connection.SetDeadline(time.Now().Add(5 * time.Second))
	request := fmt.Appendf(nil, "*%d\r\n", len(argv))
	for _, argument := range argv {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(argument), argument)
	}
	if _, err := r.connection.Write(request); err != nil {
		r.t.Fatal(err)
	}
	return r.read()
}

func (r *redisConnection) read() command.Reply {
	r.t.Helper()
	line, err := r.reader.ReadString('\n')
	if err != nil {
		r.t.Fatal(err)
	}
	kind, text := line[0], strings.TrimRight(line[1:], "\r\n")
	number, _ := strconv.ParseInt(text, 10, 64)
	switch kind {
	case '+':
		return command.Status(text)
	case '-':
		return command.Reply{Type: command.ReplyError, Text: []byte(text)}
	case ':':
		return command.Integer(number)
	case '$':
		if number < 0 {
			return command.Nil()
		}
		data := make([]byte, number+2)
		if _, err := io.ReadFull(r.reader, data); err != nil {
			r.t.Fatal(err)
		}
		return command.Bulk(data[:number])
	}
	if number < 0 {
		return command.NilArray()
	}
	reply := command.Array()
	for range number {
		reply.Elements = append(reply.Elements, r.read())
	}
	return reply
}

// The recording of package redissyntax must be what Redis answers.
func TestWordingAgainstRedis(t *testing.T) {
	redis := realRedis(t)
	recording, err := os.ReadFile("../../fsm/redissyntax/testdata/redis-7.0.15.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(recording)), "\n") {
		request, want, _ := strings.Cut(line, "\t")
		var words []string
		if err := json.Unmarshal([]byte(request), &words); err != nil {
			t.Fatal(err)
		}
		redis.do("flushall")
		redis.do("mset", "s", "abc", "n", "10", "a", "old")
		got := "ok"
		if reply := redis.do(words...); reply.IsError() {
			got = "-" + string(reply.Text)
		}
		if got != want {
			t.Errorf("%s: Redis now answers %s, recorded is %s", request, got, want)
		}
	}
}

// TestLanguageAgainstRedis makes sure that the recording is still what a Redis answers.
func TestLanguageAgainstRedis(t *testing.T) {
	redis := realRedis(t)
	var recorded []byte
	for _, c := range languageCases(t) {
		redis.do("flushall")
		redis.do("set", "h", "v")
		reply := printed(redis.do("eval", c.Script, "1", "key1", "arg1"))
		if *record {
			c.Redis, c.Coordd = reply, ""
			if got := runLanguage(c.Script); got != reply {
				c.Coordd = got
			}
			var line bytes.Buffer
			encoder := json.NewEncoder(&line)
			encoder.SetEscapeHTML(false)
			if err := encoder.Encode(c); err != nil {
				t.Fatal(err)
			}
			recorded = append(recorded, line.Bytes()...)
		} else if reply != c.Redis {
			t.Errorf("%s\n Redis now answers %s\n recorded is %s", c.Script, reply, c.Redis)
		}
	}
	if *record {
		if err := os.WriteFile(languageFile, recorded, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func (c call) inRedis(redis *redisConnection, source string) string {
	redis.do("flushall")
	for _, each := range strings.Fields(c.before) {
		name, value, ttl := cutBefore(each)
		redis.do("set", name, value)
		if ttl > 0 {
			redis.do("pexpire", name, fmt.Sprint(ttl))
		}
	}
	keys := strings.Fields(c.keys)
	request := append([]string{"eval", source, fmt.Sprint(len(keys))}, keys...)
	reply := redis.do(append(request, strings.Fields(c.arguments)...)...)
	after := ""
	var names []string
	for _, name := range redis.do("keys", "*").Elements {
		names = append(names, string(name.Text))
	}
	slices.Sort(names)
	for _, name := range names {
		left := redis.do("pttl", name).Integer
		if value := redis.do("get", name); !value.IsNil() && left != -2 && left != 0 && left != 1 {
			after += fmt.Sprintf(" %s=%s/%s", name, value.Text, rounded(left))
		}
	}
	return masked(printed(reply)) + " |" + after
}

func TestLockScriptsAgainstRedis(t *testing.T) {
	redis := realRedis(t)
	if *record {
		var out bytes.Buffer
		eachCall(func(line, source string, c call) {
			fmt.Fprintf(&out, "%s => %s\n", line, c.inRedis(redis, source))
		})
		if err := os.WriteFile(locksFile, out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	recorded := recordedLocks(t)
	eachCall(func(line, source string, c call) {
		if got := c.inRedis(redis, source); got != recorded[line] {
			t.Errorf("%s\n Redis now gives %s\n recorded is %s", line, got, recorded[line])
		}
	})
}
