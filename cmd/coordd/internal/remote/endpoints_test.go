package remote

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/options"
)

func parse(endpoints string, arguments ...string) (*Flags, error) {
	flags, set := new(Flags), options.New(options.Command{Name: "test"})
	flags.Declare(set)
	_, err := set.Parse(arguments, func(name string) string {
		return map[string]string{"COORDD_ENDPOINTS": endpoints}[name]
	})
	return flags, err
}

func TestEndpointsAcceptRedisURLs(t *testing.T) {
	for _, c := range []struct {
		endpoints string
		arguments []string
		want      string
	}{
		{"a:1, b:2", nil, "[a:1 b:2] : false"},
		{"redis://a:1/0", nil, "[a:1] : false"},
		{"REDISS://[::1]", nil, "[[::1]:6379] : true"},
		{"redis://pw@a:1", nil, "[a:1] :pw false"},
		{"redis://pw@a:1", []string{"--user=ops"}, "[a:1] ops:pw false"},
		{"redis://app@a:1", []string{"--password=pw"}, "[a:1] app:pw false"},
		{"redis://:pw@a:1,b:2", nil, "[a:1 b:2] :pw false"},
		{"rediss://app:p%2Fw@a:1,rediss://app:p%2Fw@b:2/", nil, "[a:1 b:2] app:p/w true"},
		{"redis://app:pw@a:1", []string{"--user=ops", "--password=other"}, "[a:1] ops:other false"},
		{"rediss://app:pw@a:1", []string{"--endpoints=b:2"}, "[b:2] : false"},
	} {
		flags, err := parse(c.endpoints, c.arguments...)
		if err != nil {
			t.Fatalf("%s: %v", c.endpoints, err)
		}
		dial, err := flags.DialOptions(0)
		got := fmt.Sprintf("%v %s:%s %t",
			flags.Endpoints.Values, dial.User, dial.Password, dial.TLS != nil)
		if err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.endpoints, got, err, c.want)
		}
	}
}

func TestInvalidEndpointsDoNotShowPasswords(t *testing.T) {
	for _, endpoints := range []string{
		"http://app:hunter2@a:1", "redis://app:hunter2@a:1/3", "redis://a:1?password=hunter2",
		"redis://app:hunter2/x@a:1", "redis://app:12#hunter2@a:1", "redis://app:hunter2,x@a:1",
		"app:hunter2@a", "a:1,password=hunter2", "a:1,Password=hunter2:x", "redis://app:hunter2@a:99999",
		"redis://app:hunter2@a:1,redis://app:other@b:1",
	} {
		for _, arguments := range [][]string{nil, {"--endpoints", endpoints}} {
			_, err := parse(endpoints, arguments...)
			if err == nil || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s: got %v", endpoints, err)
			}
		}
	}
}
