package rest

import (
	"fmt"
	"testing"
)

func TestPoolConditions(t *testing.T) {
	t.Parallel()
	s := openNewest(t, nil)
	const pool = "/v1/pools/orders"
	current := func(method, path, body string) any {
		details, _ := s.refuse(409, "conflict", method, path, body).body["details"].(map[string]any)
		return details["current"]
	}
	incarnation := s.want(200, "PUT", pool, `{"partitions":2,"deletions":0}`).text("incarnation")
	id, with := s.session()
	s.join("orders", "w", id, with[1])

	const evict = `{"worker":"w","reason":"stuck","now":true,"epoch":"%s"}`
	epoch := current("POST", pool+"/evict", fmt.Sprintf(evict, "0-0"))
	s.want(400, "POST", pool+"/evict", fmt.Sprintf(evict, ""))
	s.want(200, "POST", pool+"/evict", fmt.Sprintf(evict, epoch))

	remove := pool + "?incarnation=" + incarnation + "&version="
	s.want(204, "DELETE", fmt.Sprint(remove, current("DELETE", remove+"1", "")), "")

	if deletions := current("PUT", pool, `{"deletions":0}`); deletions != "1" {
		t.Errorf("the cluster has deleted %v pools, want 1", deletions)
	}
	s.want(200, "PUT", pool, `{"deletions":1}`)
}
