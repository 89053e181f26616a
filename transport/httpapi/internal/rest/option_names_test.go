package rest

import (
	"bufio"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

var nativeWord = regexp.MustCompile(`[A-Z]{4,}`)

// checkNamesFields checks that an error names the fields, and no native command or option.
func checkNamesFields(t *testing.T, got answered, fields ...string) {
	t.Helper()
	message := got.text("message")
	for _, name := range fields {
		if !strings.Contains(message, `"`+name+`"`) || nativeWord.MatchString(message) {
			t.Errorf("got %q, want the field %s and no native words", message, name)
		}
	}
}

func TestParserErrorsNameJSONFields(t *testing.T) {
	s := open(t, nil)
	for _, c := range []struct{ method, path, body, fields string }{
		{"POST", "locks/a/acquire", `{"ttl_ms":900,"async":true}`, "async session wait_ms"},
		{"POST", "locks/a/acquire", `{"ttl_ms":900,"reentrant":true}`, "reentrant owner request"},
		{"POST", "multilocks/acquire", `{"names":["a"],"ttl_ms":900,"low":1}`, "low request"},
		{"POST", "locks/a/release", `{"hold":"1","request":1}`, "request session"},
		{"POST", "locks/a/cancel", `{"number":1}`, "number session"},
		{"POST", "locks/a/force-unlock", `{"reason":""}`, "reason"},
		{"POST", "sessions", `{"ttl_ms":1000,"early_ms":2000}`, "early_ms"},
		{"GET", "sessions?cursor=eHl6", "", "cursor"},
	} {
		got := s.refuse(400, "bad_request", c.method, "/v1/"+c.path, c.body)
		checkNamesFields(t, got, strings.Fields(c.fields)...)
	}
	const clientText = `"a \" SESSION"`
	got := s.refuse(400, "bad_request", "POST", "/v1/locks/a/cancel", `{"waiter":`+clientText+`}`)
	if !strings.Contains(got.text("message"), clientText) {
		t.Errorf("got %q, want the client's text %s", got.text("message"), clientText)
	}
}

func TestStateMachineErrorsHaveAdviceForEachPort(t *testing.T) {
	s := open(t, nil)
	checkRedisPort := func(request, want string) {
		t.Helper()
		conn, err := s.door.Dial(t.Context(), address("test"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		go func() { _, _ = fmt.Fprintf(conn, "%s\r\n", request) }()
		reply, err := bufio.NewReader(conn).ReadString('\n')
		if err != nil || !strings.HasPrefix(reply, "-") || !strings.Contains(reply, want) {
			t.Errorf("%s: got %q and %v, want an error with %q", request, reply, err, want)
		}
	}
	const acquire, reader = "/v1/locks/a/acquire", `{"ttl_ms":60000,"mode":"shared"}`
	s.want(200, "POST", acquire, reader)
	token := s.want(200, "POST", acquire, reader).text("token")
	got := s.refuse(400, "bad_request", "POST", "/v1/locks/a/release", `{"hold":"`+token+`"}`)
	checkNamesFields(t, got, "waiter", "hold")
	checkRedisPort("LOCK.RELEASE a "+token, "waiter field")

	id, with := s.session()
	session := " SESSION " + id + " " + with[1]
	body := func(fields string) string { return fmt.Sprintf(`{"session":%q,%s}`, id, fields) }
	wait := body(`"request":1,"wait_ms":1000,"async":true`)
	waiter := s.want(202, "POST", acquire, wait, with...).text("waiter")
	s.want(204, "POST", "/v1/locks/a/cancel", body(`"waiter":"`+waiter+`"`), with...)
	checkNamesFields(t, s.refuse(409, "not_held", "POST", acquire, wait, with...), "request")
	checkRedisPort("LOCK.ACQUIRE a WAIT 1000 REQUEST 1"+session, "REQUEST")

	service := s.shared
	caller := native.Caller{Account: service.Anonymous(), Address: address("test")}
	for number := 2; number <= command.MaxRememberedResults; number++ {
		mark := []string{"SESSION.MARK", id, with[1], "REQUEST", fmt.Sprint(number)}
		if service.Do(t.Context(), caller, argumentsOf(mark)).IsError() {
			break
		}
	}
	got = s.refuse(429, "limit", "POST", "/v1/locks/b/acquire", body(`"request":9000`), with...)
	checkNamesFields(t, got, "low")
	checkRedisPort("LOCK.ACQUIRE b REQUEST 9000"+session, "LOW")
	s.want(200, "POST", "/v1/locks/b/acquire", body(`"request":9000,"low":8999`), with...)
}
