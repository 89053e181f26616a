//go:build integration && linux

package conformance

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/relay"
)

// failureTime is the time in which an acquire must fail if no retry can help.
const failureTime = 8 * time.Second

// closedAddress returns a loopback address at which nothing listens.
func (r *run) closedAddress() string {
	address, err := freeport.Address()
	r.must(err)
	return address
}

// subcase runs one of several steps that are the same except for their input.
func (r *run) subcase(name string, body func(*run)) {
	r.Run(name, func(t *testing.T) {
		step := *r
		step.T, step.admin, step.name = t, nil, r.name+":"+name
		body(&step)
	})
}

func TestRefusalsAreMisconfigured(t *testing.T) {
	each(t, func(r *run) {
		good := r.settings()
		plain := maps.Clone(good)
		delete(plain, "tls_ca")
		anonymous := maps.Clone(good)
		delete(anonymous, "user")
		delete(anonymous, "password")
		// The nodes' certificates do not have this address.
		other, err := relay.NewDelayed("127.0.0.2:0", r.cluster.Nodes[0].RedisAddr, 0)
		r.must(err)
		defer other.Close()
		for name, settings := range map[string]fields{
			"password":  good.with("password", "s3cr3t-but-wrong"),
			"anonymous": anonymous,
			"authority": good.with("tls_ca", r.cluster.Files.Dir+"/nodes-ca.pem"),
			"host":      r.settings(other.Address),
			"plain":     plain,
			"http":      r.settings(r.cluster.Nodes[0].HTTPAddr),
			"open":      good.with("user", "no-open"),
			"acquire":   good.with("user", "no-acquire"),
		} {
			r.subcase(name, func(r *run) {
				start := time.Now()
				r.lockerWith(settings).start(r.name, fields{"wait_ms": unlimited}).fails(misconfigured)
				r.took("the acquire", start, 0, failureTime)
			})
		}
	})
}

func TestMissingPermissions(t *testing.T) {
	each(t, func(r *run) {
		r.locker().start("other:" + r.name).fails(misconfigured)
		r.lockerWith(r.settings().with("user", "no-info")).cycle(r.name)
		r.rival().take(r.name)
		for _, name := range []string{"no-await", "no-renew"} {
			start := time.Now()
			r.lockerWith(r.settings().with("user", name)).
				start(r.name, fields{"ttl_ms": safeTTL}).fails(misconfigured)
			r.took("the acquire of "+name, start, 0, failureTime)
			r.awaitQueued(r.name, 0)
		}
	})
}

func TestOneRefusingNodeFailsNothing(t *testing.T) {
	each(t, func(r *run) {
		bad := r.tap()
		bad.set(refuse("WRONGPASS invalid username-password pair", "AUTH", "HELLO"))
		r.locker(bad.Address, r.closedAddress(), r.cluster.Nodes[1].RedisAddr).cycle(r.name, noWait)
	})
}

func TestNoNodeIsUnavailable(t *testing.T) {
	each(t, func(r *run) {
		silent := r.relay(0)
		silent.Hold(relay.ToServer)
		loading := r.tap()
		loading.set(refuse("LOADING test", open))
		start := time.Now()
		var holds []*hold
		for _, address := range []string{r.closedAddress(), silent.Address, loading.Address} {
			holds = append(holds, r.locker(address).start(r.name, fields{"wait_ms": time.Second}))
		}
		for _, h := range holds {
			if at := h.fails(unavailable).at(); at.Sub(start) < time.Second {
				r.Errorf("the acquire gave up after %v", at.Sub(start))
			}
		}
		r.took("the acquires", start, time.Second, failureTime)
	})
}

// lockerWithQuota returns a Locker of a new user. Each node counts for itself, so the only endpoint
// is the node that has created the user.
func (r *run) lockerWithQuota(quota string) locker {
	name := "quota-" + newID()
	r.must(r.do("ACL", "SETUSER", name, "on", ">"+password, "~*", "+@all", quota).Err())
	return r.lockerWith(r.settings(r.admin.RemoteAddr().String()).with("user", name))
}

func TestQuotasAndLimitsAreNotBusy(t *testing.T) {
	each(t, func(r *run) {
		for _, quota := range []string{"locks", "sessions", "waiters"} {
			r.subcase(quota, func(r *run) {
				l := r.lockerWithQuota(quota + "=1")
				h, next := l.lock(r.name), r.numbered(1)
				var waiter *hold
				if quota == "waiters" {
					waiter, next = l.start(r.name), r.name
					r.awaitQueued(r.name, 1)
				}
				l.start(next, fields{"wait_ms": 2 * time.Second}).fails(unavailable)
				h.leave(ok)
				if waiter != nil {
					waiter.entered().leave(ok)
				}
			})
		}
		for _, code := range []string{"LIMIT", "OOM"} {
			l, tap := r.tapped()
			tap.set(refuse(code+" test", acquire))
			l.start(r.name, noWait).fails(unavailable)
			tap.awaitClosed()
		}
		r.locker().start("coordd:reserved").fails(misconfigured)
		if e := r.locker().start(r.name + strings.Repeat("x", 5000)).await("left"); e.kind() == busy {
			r.Errorf("a name above the limit gave %v", e)
		}
	})
}

func TestBadArguments(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		for _, options := range []fields{
			{"name": ""}, {"wait_ms": -2}, {"ttl_ms": 499}, {"ttl_ms": day + time.Millisecond},
			{"at_least_ms": -1}, {"at_least_ms": day + time.Millisecond}, {"limit": 0},
		} {
			if e := l.start(r.name, options, fields{"work_ms": 0}).await("left"); e.kind() != badArgument {
				r.Errorf("%v gave %v, want the language's error for arguments", options, e)
			}
		}
		if tap.accepted() > 0 {
			r.Error("the Locker has connected")
		}
		l.cycle(r.name, fields{"ttl_ms": day, "at_least_ms": day})
	})
}
