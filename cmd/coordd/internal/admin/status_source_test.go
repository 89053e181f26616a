package admin

import (
	"testing"

	"github.com/coordd/coordd/transport"
)

func TestStatusAsksTheBestConnectedEndpoint(t *testing.T) {
	for name, pair := range map[string]struct{ better, worse transport.Status }{
		"follower before cut-off node": {
			transport.Status{Term: 8, Ready: true}, transport.Status{Term: 8},
		},
		"follower before former leader": {
			transport.Status{Term: 8, Ready: true}, transport.Status{Term: 7, Role: transport.RoleLeader},
		},
		"leader before follower": {
			transport.Status{Term: 8, Role: transport.RoleLeader}, transport.Status{Term: 8, Ready: true},
		},
	} {
		members := make([]transport.Member, 3)
		pair.better.Members, pair.worse.Members = members, members
		better, worse := nodeAnswer{Status: &pair.better}, nodeAnswer{Status: &pair.worse}
		for _, answers := range [][]nodeAnswer{{{}, better, worse}, {worse, better, {}}} {
			if got := surveySource(answers); got.Status != better.Status {
				t.Errorf("%s: asked %+v", name, got.Status)
			}
		}
	}
}
