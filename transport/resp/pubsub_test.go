package resp

import (
	"strings"
	"testing"
)

// Messages from commands, transactions and scripts arrive in log order, channels before patterns.
func TestPublishReachesSubscribers(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	publisher := d.dial()
	for _, protocol := range []string{"2", "3"} {
		subscriber := d.dial()
		subscriber.do("HELLO " + protocol)
		subscriber.do("SUBSCRIBE news")
		subscriber.do("PSUBSCRIBE n*")
		subscriber.do("SSUBSCRIBE news")
		for _, each := range []struct{ send, want string }{
			{"PUBLISH news one", ":2"}, {"PUBLISH other one", ":0"}, {"SPUBLISH news two", ":1"},
			{"PUBSUB NUMSUB news other", `["news" :1 "other" :0]`}, {"PUBSUB NUMPAT", ":1"},
			{"PUBSUB CHANNELS n*", `["news"]`}, {"PUBSUB SHARDNUMSUB news", `["news" :1]`},
			{"MULTI", "+OK"}, {"PUBLISH news three", "+QUEUED"}, {"EXEC", "[:0]"},
		} {
			if got := show(publisher.do(each.send)); got != each.want {
				t.Errorf("RESP%s, %s: got %s, want %s", protocol, each.send, got, each.want)
			}
		}
		const script = "return redis.call('publish', KEYS[1], ARGV[1])"
		publisher.doArguments("EVAL", script, "1", "news", "four")
		for _, want := range []string{
			`["message" "news" "one"]`, `["pmessage" "n*" "news" "one"]`, `["smessage" "news" "two"]`,
			`["message" "news" "three"]`, `["pmessage" "n*" "news" "three"]`,
			`["message" "news" "four"]`, `["pmessage" "n*" "news" "four"]`,
		} {
			message, err := subscriber.read()
			if got := strings.TrimPrefix(show(message), ">"); got != want || err != nil {
				t.Errorf("RESP%s: got %s (%v), want %s", protocol, got, err, want)
			}
		}
		subscriber.conn.Close()
		eventually(t, "the disconnected client is unsubscribed", func() bool {
			return show(publisher.do("PUBSUB NUMPAT")) == ":0"
		})
	}
}
