package foreign

import (
	"fmt"
	"slices"
	"strings"
)

// Result is what becomes of a lock and its holder after one renewal has failed. An expected result
// may be the union of several.
type Result int

// The results. Only the first two are safe.
const (
	Kept Result = 1 << iota
	// ToldInTime means that the renewals end, and that the holder learns it before the expiry.
	ToldInTime
	// ToldLate means that the lock expires, and that the holder learns it only then or later.
	ToldLate
	// NotTold means that the lock expires, and that the holder has not learned it when the run ends.
	NotTold
	// Unlocks means that the library deletes the lock without having told its holder in time.
	Unlocks
)

// String describes what the library does.
func (r Result) String() string {
	var parts []string
	for bit, text := range []string{
		"keeps the lock", "gives up in time", "tells too late", "does not tell", "unlocks",
	} {
		if r&(1<<bit) != 0 {
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, " or ")
}

// Renewal is one way in which a library renews a lock, with the results that the manual states.
type Renewal struct {
	Client Client
	// Automatic names the library's own renewal. If it is empty, the caller renews.
	Automatic string
	// Remedy names the settings that differ from the library's defaults.
	Remedy string
	// These are the results if the renewal's connection is closed, if it never answers, and if the
	// answer is LOADING.
	Closed, Silent, Loading Result
}

// String describes the library and its use.
func (r Renewal) String() string {
	parts := []string{r.Client.Name, r.Automatic, r.Remedy}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", ")
}

// Renewals has every library of the [Catalog] that can renew a lock.
var Renewals = []Renewal{
	{named("goredis"), "", "", Kept, Kept, Kept},
	{named("redsync-goredis"), "", "", Kept, Kept, Kept},
	{named("redsync-redigo"), "", "", Kept, NotTold, Kept},
	{named("redsync-redigo"), "", "DialReadTimeout", Kept, Kept, Kept},
	{named("redsync-rueidis"), "", "", Kept, Kept, Kept},
	{named("redislock"), "", "", Kept, Kept, Kept},
	{named("rueidislock"), "WithContext", "", Kept, ToldLate, Kept},
	{named("rueidislock"), "WithContext", "timeouts", Kept, Kept, Kept},
	{named("valkeylock"), "WithContext", "", Kept, ToldLate, Kept},
	{named("valkeylock"), "WithContext", "timeouts", Kept, Kept, Kept},
	{named("valkeyrie"), "Lock", "", Kept, ToldLate, Kept},
	{named("valkeyrie"), "Lock", "TTL of 60 s", Kept, Kept, Kept},

	{named("redisson-lock"), "watchdog", "", Kept, NotTold, Kept},
	{named("redisson-lock"), "watchdog", "pingConnectionInterval", Kept, Kept, Kept},
	{named("redisson-3-lock"), "watchdog", "", Kept, Kept, Kept},
	{named("jedis"), "", "", Kept, Kept, Kept},
	{named("lettuce"), "", "", Kept, NotTold, Kept},
	{named("spring-spin"), "", "", Kept, NotTold, Kept},
	{named("spring-spin"), "", "timeout, unshared", Kept, Kept, Kept},
	{named("spring-spin"), "setRenewalTaskScheduler", "", Kept, NotTold, Kept},
	{named("spring-spin"), "setRenewalTaskScheduler", "timeout, unshared", Kept, Kept, Kept},
	{named("shedlock"), "", "", Kept, NotTold, Kept},
	{named("shedlock"), "", "timeout, unshared", Kept, Kept, Kept},
	{named("shedlock"), "KeepAliveLockProvider", "", Kept, NotTold, Kept},
	{named("shedlock"), "KeepAliveLockProvider", "timeout, unshared", Kept, Kept, Kept},

	{named("redis-py-lock"), "", "", Kept, Kept, Kept},
	{named("python-redis-lock"), "", "", Kept, Kept, Kept},
	{named("python-redis-lock"), "auto_renewal", "", Kept, Kept, Kept},
	{pythonRedisLockFromURL, "auto_renewal", "", NotTold, NotTold, NotTold},
	{named("redbeat"), "tick", "", ToldInTime, ToldInTime, ToldInTime},
	{named("redbeat"), "tick", "retry_on_timeout", Kept, Kept, Kept},
	{named("pottery"), "", "", Kept, Kept, Kept},

	{named("idiom-backoff"), "", "", Kept, NotTold, Kept},
	{named("idiom-backoff"), "", "socketTimeout", Kept, Kept, Kept},
	{nodeRedis, "", "", Kept, NotTold, Kept},
	{named("redlock-ioredis"), "", "", Kept, NotTold, Unlocks},
	{named("redlock-ioredis"), "", "socketTimeout", Kept, Kept, Unlocks},
	{named("redlock-node-redis"), "", "", Unlocks, NotTold, Unlocks},
	{named("redlock-node-redis-3"), "", "", Unlocks, NotTold, Unlocks},
	{named("redlock-5"), "", "", Kept, NotTold, Kept},
	{named("redlock-5"), "", "socketTimeout", Kept, Kept, Kept},
	{named("redlock-5"), "using", "", Kept, NotTold, Kept},
	{named("redlock-5"), "using", "socketTimeout, threshold", Kept, Kept, Kept},
	{named("redis-semaphore-mutex"), "acquire", "", Kept, NotTold, ToldInTime},
	{named("redis-semaphore-mutex"), "acquire", "socketTimeout, interval", Kept, Kept, ToldInTime},
	{named("redis-semaphore"), "acquire", "", Kept, NotTold, ToldInTime},
	{named("redis-semaphore"), "acquire", "socketTimeout, interval", Kept, Kept, ToldInTime},
	{named("simple-redis-mutex"), "", "", Kept, NotTold, Kept},

	// If phpredis sees the close before it begins to read, it waits for the reply on a new connection.
	{named("phpredis"), "", "", Kept | NotTold, NotTold, Kept},
	{named("phpredis"), "", "OPT_READ_TIMEOUT, close", Kept, Kept, Kept},
	{named("symfony-lock"), "", "", Kept | NotTold, NotTold, Kept},
	{named("symfony-lock"), "", "OPT_READ_TIMEOUT, close", Kept, Kept, Kept},
	{named("redis-rb"), "", "", Kept, Kept, Kept},
	{named("rslock"), "", "", Unlocks, ToldInTime, Unlocks},
}

// These clients are not in the [Catalog].
var (
	pythonRedisLockFromURL = Client{Name: "python-redis-lock-from-url", Language: Python}
	nodeRedis              = Client{Name: "node-redis", Language: Node, Library: "node-redis"}
)

func named(name string) Client {
	return Catalog[slices.IndexFunc(Catalog, func(client Client) bool { return client.Name == name })]
}

// SelectRenewals is like [Select] for [Renewals].
func SelectRenewals(list string) ([]Renewal, error) {
	if list == "" {
		return Renewals, nil
	}
	var selected []Renewal
	for wanted := range strings.SplitSeq(list, ",") {
		before := len(selected)
		for _, renewal := range Renewals {
			if name := renewal.Client.Name; name == wanted || strings.HasPrefix(name, wanted+"-") {
				selected = append(selected, renewal)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("there is no client %q that renews; see foreign/renewals.go", wanted)
		}
	}
	return selected, nil
}
