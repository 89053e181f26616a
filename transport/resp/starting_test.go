package resp

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/internal/eviction"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestStartingNodeServesSubscriptionOrClosesConnection(t *testing.T) {
	for _, name := range []string{"subscribe", "psubscribe", "ssubscribe"} {
		synctest.Test(t, func(t *testing.T) {
			node := &startingNode{Node: transporttest.NewFrozenNode()}
			node.noLeader.Store(true)
			d := openInProcess(t, node.Node, func(config *setup) { config.Node = node })

			early, start := d.dial(), time.Now()
			early.send(request("SELECT 1") + request(name+" news"))
			early.wantNext("+OK")
			early.wantClosed()
			if took := time.Since(start); took < eviction.Grace {
				t.Errorf("%s: closed after %v, so a client would reconnect in a tight loop", name, took)
			}

			late := d.dial()
			late.send(request(name + " news"))
			time.Sleep(eviction.Grace / 2)
			node.noLeader.Store(false)
			late.wantNext(`["` + name + `" "news" :1]`)
		})
	}
}

func TestInfoCountsCachedScripts(t *testing.T) {
	withCluster(t, nil, func(t *testing.T, c replicated) {
		client := c.servers[c.Follower()].dial()
		for _, step := range [][2]string{
			{"PING", "0"}, {"SCRIPT LOAD return(1)", "1"}, {"EVAL return(2) 0", "2"},
			{"EVAL return(1) 0", "2"}, {"SCRIPT FLUSH", "0"},
		} {
			client.do(step[0])
			info := string(client.do("INFO memory").Text)
			if !strings.Contains(info, "number_of_cached_scripts:"+step[1]+"\r\n") {
				t.Errorf("after %s, want %s scripts in:\n%s", step[0], step[1], info)
			}
		}
	})
}
