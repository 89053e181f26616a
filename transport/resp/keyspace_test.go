package resp

import (
	"strings"
	"testing"
	"time"
)

// The expected events are from redis-server 7.
func TestKeyspaceEvents(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client, listener := d.dial(), d.dial()
	client.want("CONFIG SET notify-keyspace-events KA", "+OK")
	listener.do("PSUBSCRIBE __keyspace@0__:*")
	for _, each := range []struct{ send, events string }{
		{"SET a 1", "a=set"},
		{"SET a 1 NX", ""},
		{"SET a 1 EX 100", "a=set a=expire"},
		{"SET a 1 KEEPTTL", "a=set"},
		{"INCR a", "a=incrby"},
		{"INCRBYFLOAT a 1.5", "a=incrbyfloat"},
		{"EXPIRE a 100", "a=expire"},
		{"PERSIST a", "a=persist"},
		{"PERSIST a", ""},
		{"GETEX a EX 100", "a=expire"},
		{"GETEX a PERSIST", "a=persist"},
		{"SET a 1 PXAT 1", "a=set a=expire a=expired"},
		{"MSET a 1 b 2", "a=set b=set"},
		{"RENAME a b", "a=rename_from b=rename_to"},
		{"RENAME b b", ""},
		{"RENAMENX b a", "b=rename_from a=rename_to"},
		{"SET b 2", "b=set"},
		{"DEL a b c", "a=del b=del"},
		{"HSET h f 1 g 2", "h=hset"},
		{"HINCRBY h f 2", "h=hincrby"},
		{"HINCRBYFLOAT h f 1.5", "h=hincrbyfloat"},
		{"HDEL h f none", "h=hdel"},
		{"HDEL h g", "h=hdel h=del"},
		{"LPUSH l a b c d", "l=lpush"},
		{"RPUSH l e f", "l=rpush"},
		{"RPOP l", "l=rpop"},
		{"LSET l 0 q", "l=lset"},
		{"LINSERT l BEFORE q p", "l=linsert"},
		{"LREM l 0 q", "l=lrem"},
		{"LTRIM l 0 1", "l=ltrim"},
		{"LMOVE l l LEFT RIGHT", "l=rpush l=lpop"},
		{"LMOVE l m LEFT RIGHT", "l=lpop m=rpush"},
		{"RPOPLPUSH l m", "l=rpop l=del m=lpush"},
		{"SADD s a b c", "s=sadd"},
		{"SREM s a", "s=srem"},
		{"SMOVE s t b", "s=srem t=sadd"},
		{"SPOP s", "s=spop s=del"},
		{"SUNIONSTORE u t", "u=sunionstore"},
		{"SINTERSTORE u t none", "u=del"},
		{"ZADD z 1 a 2 b 3 c 4 d 5 e", "z=zadd"},
		{"ZINCRBY z 1 a", "z=zincr"},
		{"ZREM z a", "z=zrem"},
		{"ZPOPMIN z", "z=zpopmin"},
		{"ZPOPMAX z", "z=zpopmax"},
		{"ZRANGESTORE y z 0 0", "y=zrangestore"},
		{"ZUNIONSTORE x 2 y none", "x=zunionstore"},
		{"ZINTERSTORE x 2 y none", "x=del"},
		{"ZREMRANGEBYSCORE z 3 3", "z=zremrangebyscore"},
		{"ZREMRANGEBYRANK z 0 -1", "z=zremrangebyrank z=del"},
		{"LOCK.ACQUIRE native PX 5000", ""},
	} {
		client.do(each.send)
		client.do("SET end 1")
		var got []string
		for {
			value := listener.next()
			key := strings.TrimPrefix(string(value.Elements[2].Text), "__keyspace@0__:")
			if key == "end" {
				break
			}
			got = append(got, key+"="+string(value.Elements[3].Text))
		}
		if got := strings.Join(got, " "); got != each.events {
			t.Errorf("%s: got %q, want %q", each.send, got, each.events)
		}
	}
}

// A subscriber gets the enabled classes from the moment that any client enables them.
func TestKeyspaceEventClasses(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client, listener := d.dial(), d.dial()
	listener.do("SUBSCRIBE __keyevent@2__:expired")
	listener.do("SUBSCRIBE __keyspace@0__:a")
	client.do("SET a 1")
	client.want("CONFIG SET notify-keyspace-events xE", "+OK")
	client.want("CONFIG GET notify-keyspace-events", `["notify-keyspace-events" "xE"]`)
	client.do("SET a 2")
	client.do("SELECT 2")
	client.do("SET b 1 PX 1000")
	d.node.Advance(2 * time.Second)
	if got := show(listener.next()); got != `["message" "__keyevent@2__:expired" "b"]` {
		t.Errorf("got message %s", got)
	}
	client.want("CONFIG SET notify-keyspace-events K$", "+OK")
	client.do("SELECT 0")
	client.do("SET a 3 EX 100")
	client.do("DEL a")
	client.do("SET a 4")
	for range 2 {
		if got := show(listener.next()); got != `["message" "__keyspace@0__:a" "set"]` {
			t.Errorf("got message %s", got)
		}
	}
	const invalid = "-ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events')"
	client.wantPrefix("CONFIG SET notify-keyspace-events KEAn", invalid)
	client.want("CONFIG GET notify-keyspace-events", `["notify-keyspace-events" "$K"]`)
	client.do(`CONFIG SET notify-keyspace-events ""`)
	client.want("CONFIG GET notify-keyspace-events", `["notify-keyspace-events" ""]`)
}

// After a gap, subscribers of keyspace events are disconnected, and other subscribers are not.
func TestLostKeyspaceEvents(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client, listener, other := d.dial(), d.dial(), d.dial()
	client.do("CONFIG SET notify-keyspace-events KEA")
	listener.do("PSUBSCRIBE *")
	other.do("PSUBSCRIBE news*")
	listener.do("PING") // the subscription is active
	d.node.Replace()
	listener.wantClosed()
	client.do("PUBLISH news 1")
	if got := show(other.next()); got != `["pmessage" "news*" "news" "1"]` {
		t.Errorf("another subscriber got %s", got)
	}
}
