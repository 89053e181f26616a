package foreign

import (
	"slices"
	"strings"
)

var goClients = []Client{
	guarded("redsync-goredis", Go, "redsync", "on go-redis", "github.com/go-redsync/redsync/v4"),
	guarded("redsync-redigo", Go, "redsync", "on redigo", "github.com/go-redsync/redsync/v4"),
	guarded("redsync-rueidis", Go, "redsync", "on rueidis", "github.com/go-redsync/redsync/v4"),
	votes("redsync", Go, "redsync", "github.com/go-redsync/redsync/v4"),
	guarded("redislock", Go, "redislock", "", "github.com/bsm/redislock"),
	structured("rueidislock", Go, "rueidislock", "", "github.com/redis/rueidis"),
	structured("valkeylock", Go, "valkeylock", "", "github.com/valkey-io/valkey-go"),
	fragile(structured("valkeyrie", Go, "valkeyrie's Redis store", "", "github.com/kvtools/redis")),
	guarded("goredis", Go, "go-redis", "SET NX", "github.com/redis/go-redis/v9"),
	topology("cluster-goredis", Go, "go-redis", "cluster", "github.com/redis/go-redis/v9"),
	topology("sentinel-goredis", Go, "go-redis", "Sentinel", "github.com/redis/go-redis/v9"),
	resends("goredis", Go, "go-redis", "github.com/redis/go-redis/v9"),
}

var redissonClients = []Client{
	structured("redisson-lock", Java, "Redisson", "RLock", "redisson"),
	structured("redisson-fair", Java, "Redisson", "fair", "redisson"),
	structured("redisson-read-write", Java, "Redisson", "read-write", "redisson"),
	structured("redisson-fenced", Java, "Redisson", "fenced", "redisson"),
	structured("redisson-spin", Java, "Redisson", "spin", "redisson"),
	structured("redisson-multi", Java, "Redisson", "multi-lock", "redisson"),
	structured("redisson-permit", Java, "Redisson", "expirable permits", "redisson"),
	fragile(structured("redisson-semaphore", Java, "Redisson", "semaphore", "redisson")),
	fragile(structured("redisson-latch", Java, "Redisson", "latch", "redisson")),
	topology("cluster-redisson", Java, "Redisson", "cluster", "redisson"),
	topology("sentinel-redisson", Java, "Redisson", "Sentinel", "redisson"),
	{
		Name: "replicated-redisson", Language: Java, Library: "Redisson", What: "replicated",
		Package: "redisson", Reach: OneMaster, Topology: true, ComparesHolder: true, Structured: true,
	},
}

var javaClients = slices.Concat(redissonClients, olderRedisson(), []Client{
	fragile(structured("redisson-rate-limiter", Java, "Redisson", "rate limiter", "redisson")),
	guarded("jedis", Java, "Jedis", "SET NX", "jedis"),
	topology("cluster-jedis", Java, "Jedis", "cluster", "jedis"),
	topology("sentinel-jedis", Java, "Jedis", "Sentinel", "jedis"),
	guarded("lettuce", Java, "Lettuce", "SET NX", "lettuce-core"),
	topology("cluster-lettuce", Java, "Lettuce", "cluster", "lettuce-core"),
	topology("sentinel-lettuce", Java, "Lettuce", "Sentinel", "lettuce-core"),
	resends("lettuce", Java, "Lettuce", "lettuce-core"),
	guarded("spring-spin", Java, "Spring Integration", "spin", "spring-integration-redis"),
	guarded("spring-pubsub", Java, "Spring Integration", "pub/sub", "spring-integration-redis"),
	topology("cluster-spring", Java, "Spring Integration", "cluster",
		"spring-integration-redis"),
	topology("sentinel-spring", Java, "Spring Integration", "Sentinel",
		"spring-integration-redis"),
	unguarded("shedlock", Java, "ShedLock", "", "shedlock-provider-redis-spring"),
})

var pythonClients = []Client{
	guarded("redis-py-lock", Python, "redis-py", "Lock", "redis"),
	topology("cluster-redis-py", Python, "redis-py", "cluster", "redis"),
	topology("sentinel-redis-py", Python, "redis-py", "Sentinel", "redis"),
	resends("redis-py-lock", Python, "redis-py", "redis"),
	guarded("python-redis-lock", Python, "python-redis-lock", "", "python-redis-lock"),
	guarded("redbeat", Python, "celery-redbeat", "", "celery-redbeat"),
	fragile(structured("portalocker", Python, "portalocker", "RedisLock", "portalocker")),
	guarded("pottery", Python, "pottery", "", "pottery"),
	votes("pottery", Python, "pottery", "pottery"),
	votes("redlock-py", Python, "redlock-py", "redlock-py"),
	idiom("idiom-set-nx", Python, "SET NX PX and a compare-and-delete script"),
	idiom("idiom-majority", Python, "the Redlock majority loop on one address"),
	idiom("idiom-watch", Python, "WATCH, GET, MULTI, PEXPIRE or DEL, EXEC"),
	{Name: "idiom-incr", Language: Python, What: "INCR and EXPIRE"},
}

var nodeClients = []Client{
	guarded("redlock-ioredis", Node, "node-redlock", "on ioredis", "redlock"),
	guarded("redlock-node-redis", Node, "node-redlock", "on node-redis", "redlock"),
	guarded("redlock-node-redis-3", Node, "node-redlock", "on node-redis 3", "redlock"),
	votes("redlock", Node, "node-redlock", "redlock"),
	guarded("redlock-5", Node, "node-redlock", "", "redlock-5"),
	topology("cluster-redlock", Node, "node-redlock", "on ioredis' cluster client", "redlock"),
	topology("cluster-redlock-5", Node, "node-redlock", "on ioredis' cluster client", "redlock-5"),
	guarded("redis-semaphore-mutex", Node, "redis-semaphore", "Mutex", "redis-semaphore"),
	structured("redis-semaphore", Node, "redis-semaphore", "Semaphore", "redis-semaphore"),
	fragile(guarded("simple-redis-mutex", Node, "simple-redis-mutex", "", "simple-redis-mutex")),
	guarded("idiom-backoff", Node, "ioredis", "SET NX", "ioredis"),
	topology("cluster-ioredis", Node, "ioredis", "cluster", "ioredis"),
	topology("sentinel-ioredis", Node, "ioredis", "Sentinel", "ioredis"),
	resends("idiom-backoff", Node, "ioredis", "ioredis"),
	topology("cluster-node-redis", Node, "node-redis", "cluster", "redis"),
}

var otherClients = []Client{
	guarded("phpredis", PHP, "phpredis", "SET NX", "php-redis"),
	topology("cluster-phpredis", PHP, "phpredis", "cluster", "php-redis"),
	structured("symfony-lock", PHP, "symfony/lock", "", "php-symfony-lock"),
	guarded("redis-rb", Ruby, "redis-rb", "SET NX", "ruby-redis"),
	topology("cluster-redis-rb", Ruby, "redis-rb", "cluster", "ruby-redis"),
	topology("sentinel-redis-rb", Ruby, "redis-rb", "Sentinel", "ruby-redis"),
	fragile(structured(uniqueJobs, Ruby, uniqueJobs, "until_executed", uniqueJobs)),
	structured("rslock", Rust, "rslock", "", "rslock"),
	resends("redis-rb", Ruby, "redis-rb", "ruby-redis"),
}

// guarded returns a client that checks the holder's value before it releases a lock.
func guarded(name string, language Language, library, what, from string) Client {
	return Client{
		Name: name, Language: language, Library: library, What: what, Package: from,
		ComparesHolder: true,
	}
}

// unguarded returns a client that releases a lock regardless of its holder.
func unguarded(name string, language Language, library, what, from string) Client {
	client := guarded(name, language, library, what, from)
	client.ComparesHolder = false
	return client
}

func structured(name string, language Language, library, what, from string) Client {
	client := guarded(name, language, library, what, from)
	client.Structured = true
	return client
}

// olderRedisson returns the Redisson clients for Redisson 3.
func olderRedisson() (older []Client) {
	for _, client := range redissonClients {
		client.runs, client.Package = client.Name, redisson3
		client.Name = strings.Replace(client.Name, "redisson", redisson3, 1)
		older = append(older, client)
	}
	return older
}

func topology(name string, language Language, library, what, from string) Client {
	client := guarded(name, language, library, what, from)
	client.Topology = true
	client.Structured = library == "Redisson"
	return client
}

// votes returns a client that acquires a majority of several servers.
func votes(name string, language Language, library, from string) Client {
	client := guarded("voting-"+name, language, library, "voting among three nodes", from)
	client.Reach = EveryVote
	return client
}

// LostPrefix starts the names of the clients that connect through the lossy proxy, and of their
// locks.
const LostPrefix = "lost-"

// resends returns a client that retries SET … NX if the connection breaks before the reply.
func resends(name string, language Language, library, from string) Client {
	client := guarded(LostPrefix+name, language, library, "after a lost answer", from)
	client.Reach, client.runs = BadLine, name
	return client
}

func idiom(name string, language Language, what string) Client {
	return Client{Name: name, Language: language, What: what, ComparesHolder: true}
}

func fragile(client Client) Client {
	client.Fragile = true
	return client
}
