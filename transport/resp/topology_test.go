package resp

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// nodeWithMembers is a node whose cluster has the given members.
type nodeWithMembers struct {
	*transporttest.Node
	members []transport.Member
}

func (n nodeWithMembers) Status() transport.Status {
	status := n.Node.Status()
	status.Members = n.members
	return status
}

// openWithMembers starts a server whose node advertises 10.0.0.1:7379. Only one of the five other
// members is up and has a distinct address.
func openWithMembers(t *testing.T) *door {
	return openDoor(t, func(config *setup) {
		config.Node = nodeWithMembers{config.Node.(*transporttest.Node), []transport.Member{
			{NodeID: "one", Self: true, Gossip: "alive", RedisAddress: "10.0.0.1:7379", Voter: true},
			{NodeID: "two", Gossip: "alive", RedisAddress: "two.example:7380", Voter: true},
			{NodeID: "three", Gossip: "dead", RedisAddress: "10.0.0.3:7379", Voter: true},
			{NodeID: "four", Gossip: "alive", Voter: true},
			{NodeID: "six", Gossip: "alive", RedisAddress: "10.0.0.6:7379", NotReady: true},
			{NodeID: "five", Gossip: "alive", RedisAddress: "10.0.0.1:7379", Voter: true},
		}}
	})
}

// A cluster client sees one shard: the queried node, and the reachable others as replicas.
func TestClusterOfOneShard(t *testing.T) {
	t.Parallel()
	client := openWithMembers(t).dial()
	one := client.do("CLUSTER MYID").Text
	two := redisID("00000000-0000-4000-8000-000000000001", "two")
	if len(one) != 40 || len(two) != 40 || string(one) == two {
		t.Fatalf("the ids are %q and %q", one, two)
	}
	client.want("CLUSTER SLOTS", fmt.Sprintf(
		`[[:0 :16383 ["10.0.0.1" :7379 "%s" []] ["two.example" :7380 "%s" []]]]`, one, two))
	client.want("CLUSTER NODES", fmt.Sprintf(`"%s 10.0.0.1:7379@0 myself,master - 0 0 1 connected `+
		`0-16383\n%s two.example:7380@0,two.example slave %s 0 0 1 connected\n"`, one, two, one))
	client.want("CLUSTER REPLICAS "+string(one),
		fmt.Sprintf(`["%s two.example:7380@0,two.example slave %s 0 0 1 connected"]`, two, one))
	client.want("CLUSTER REPLICAS "+two, "-ERR The specified node is not a master")
	client.want("CLUSTER REPLICAS x", "-ERR Unknown node x")
	client.wantPrefix("CLUSTER INFO", `"cluster_state:ok\r\ncluster_slots_assigned:16384\r\n`)
	client.do("HELLO 3")
	client.wantPrefix("CLUSTER SHARDS", fmt.Sprintf(
		`[{"slots" [:0 :16383] "nodes" [{"id" "%s" "port" :7379 "ip" "10.0.0.1"`, one))
}

// All nodes report the leader as the primary, because valkey-glide needs a majority of equal
// replies.
func TestLeaderIsReportedAsPrimary(t *testing.T) {
	t.Parallel()
	client := openDoor(t, func(config *setup) {
		config.Node = nodeWithMembers{config.Node.(*transporttest.Node), []transport.Member{
			{NodeID: "one", Self: true, Gossip: "alive", RedisAddress: "10.0.0.1:7379"},
			{NodeID: "two", Leader: true, Gossip: "alive", RedisAddress: "10.0.0.2:7379"},
		}}
	}).dial()
	client.wantPrefix("CLUSTER SLOTS", `[[:0 :16383 ["10.0.0.2" :7379 "`)
	nodes := string(client.do("CLUSTER NODES").Text)
	if !strings.Contains(nodes, " 10.0.0.1:7379@0 myself,slave ") ||
		!strings.Contains(nodes, " 10.0.0.2:7379@0 master - ") {
		t.Errorf("CLUSTER NODES = %s", nodes)
	}
	client.want("SENTINEL GET-MASTER-ADDR-BY-NAME any", `["10.0.0.2" "7379"]`)
}

// Without an advertised address, the server reports the one that the client connected to.
func TestTopologyWithoutAdvertisedAddress(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	host, port := splitAddress(d.address)
	client := d.dial()
	client.wantPrefix("CLUSTER SLOTS", fmt.Sprintf(`[[:0 :16383 ["%s" :%d "`, host, port))
	client.want("SENTINEL GET-MASTER-ADDR-BY-NAME any", fmt.Sprintf(`["%s" "%d"]`, host, port))
}

// The expected slots are from redis-server 7.0.
func TestKeySlots(t *testing.T) {
	t.Parallel()
	client := openDoor(t, nil).dial()
	for name, slot := range map[string]int{
		"foo": 12182, "123456789": 12739, "{user1000}.firstOfThree": 3443, "{user1000}.followers": 3443,
		"foo{}{bar}": 8363, "foo{{bar}}zap": 4015, "foo{bar}{zap}": 5061, "{": 4092,
	} {
		client.want("CLUSTER KEYSLOT "+name, fmt.Sprintf(":%d", slot))
	}
}

// Without a leader, the queried node is the master for every name.
func TestEveryNodeIsASentinel(t *testing.T) {
	t.Parallel()
	client := openWithMembers(t).dial()
	client.want("SENTINEL get-master-addr-by-name orders", `["10.0.0.1" "7379"]`)
	client.wantPrefix("SENTINEL MASTER orders", `["name" "orders" "ip" "10.0.0.1" "port" "7379" `)
	client.wantPrefix("SENTINEL SLAVES orders", `[["name" "two.example:7380" "ip" "two.example" `)
	client.want("SENTINEL CKQUORUM orders",
		"+OK 2 usable Sentinels. Quorum and failover authorization can be reached")
	client.wantPrefix("SENTINEL FAILOVER orders", "-ERR coordd elects its leader by itself")
	client.do("HELLO 3")
	masters := show(client.do("SENTINEL MASTERS"))
	for _, name := range []string{"mymaster", "test"} {
		if !strings.Contains(masters, `{"name" "`+name+`" "ip" "10.0.0.1" `) {
			t.Errorf("%s is not among the masters: %s", name, masters)
		}
	}
	sentinels := client.do("SENTINEL SENTINELS orders")
	if len(sentinels.Elements) != 1 || textField(t, sentinels.Elements[0], "port") != "7380" {
		t.Errorf("the other Sentinels are %s", show(sentinels))
	}
}

// RedisInsight and StackExchange.Redis probe every server for Sentinel and cluster support, and
// disable features if they find it.
func TestProbingClientsSeeStandaloneServer(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"INFO", "CONFIG GET databases"} {
		client := openWithMembers(t).dial()
		client.wantPrefix("CLUSTER INFO", `"cluster_state:ok`)
		client.do(first)
		client.wantPrefix("CLUSTER INFO", `"cluster_state:ok`)
		client.wantPrefix("SENTINEL MASTERS", "-ERR unknown command 'SENTINEL'")
		client.wantPrefix("CLUSTER INFO", "-ERR This instance has cluster support disabled")
		client.want("RESET", "+RESET")
		client.wantPrefix("SENTINEL MASTERS", `[["name" "mymaster"`)
	}
}

// firstOfThree is member 1 of three. The test sets the leader; 0 means none.
type firstOfThree struct {
	*transporttest.Node
	leader *atomic.Int32
}

func (n firstOfThree) Status() transport.Status {
	status, leader := n.Node.Status(), n.leader.Load()
	status.Members = nil
	for i := int32(1); i <= 3; i++ {
		status.Members = append(status.Members, transport.Member{
			NodeID: fmt.Sprint(i), Self: i == 1, Leader: i == leader, Gossip: "alive",
			RedisAddress: fmt.Sprintf("10.0.0.%d:7379", i),
		})
	}
	return status
}

func TestSentinelAnnouncesLeaderChange(t *testing.T) {
	t.Parallel()
	var leader atomic.Int32
	leader.Store(2)
	d := openDoor(t, func(config *setup) {
		config.Node = firstOfThree{config.Node.(*transporttest.Node), &leader}
	})
	named, unnamed := d.dial(), d.dial()
	named.want("SENTINEL get-master-addr-by-name orders", `["10.0.0.2" "7379"]`)
	named.wantPrefix("SENTINEL MASTER orders", `["name" "orders" "ip" "10.0.0.2" `)
	named.wantPrefix("SENTINEL REPLICAS orders", `[["name" "10.0.0.1:7379" `)
	for _, listener := range []*guest{named, unnamed} {
		listener.do("SUBSCRIBE +switch-master")
		listener.do("PING")
	}
	leader.Store(0)
	d.dial().want("SENTINEL get-master-addr-by-name other", `["10.0.0.1" "7379"]`)
	leader.Store(3)
	for listener, names := range map[*guest][]string{
		named: {"orders"}, unnamed: {"mymaster", "test"},
	} {
		for _, name := range names {
			want := `["message" "+switch-master" "` + name + ` 10.0.0.2 7379 10.0.0.3 7379"]`
			if got := show(listener.next()); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}
