package rest

import (
	"fmt"
	"testing"
)

func TestRefusalKeepsDetailsWhateverTheOwner(t *testing.T) {
	s := open(t, nil)
	id, with := s.session()
	for i, owner := range []string{`job {"id":7}`, `x {"owner":"fake","token":"1"}`, `a {"b":"`} {
		path := fmt.Sprintf("/v1/locks/job-%d/acquire", i)
		grant := s.want(200, "POST", path, fmt.Sprintf(`{"session": %q, "owner": %q}`, id, owner),
			with...)
		held := s.refuse(409, "held", "POST", path, `{"ttl_ms": 5000}`)
		details, _ := held.body["details"].(map[string]any)
		if details["owner"] != owner || details["token"] != grant.text("token") {
			t.Errorf("owner %q: got %v", owner, held.body)
		}
	}
}
