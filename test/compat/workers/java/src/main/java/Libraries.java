import java.util.HashMap;
import java.util.Map;

/** The clients that this program supports. */
final class Libraries {
  /** How a client connects, and its traits; see workers/golang/client.go. */
  record Kind(Library.Opener open, String traits) {}

  static final Map<String, Kind> ALL = new HashMap<>();

  private Libraries() {}

  private static void add(String name, String traits, Library.Opener open) {
    ALL.put(name, new Kind(open, traits));
  }

  static {
    add("redisson-lock", "", RedissonLocks.over(RedissonLocks.Server.SINGLE, "lock"));
    add("cluster-redisson", "", RedissonLocks.over(RedissonLocks.Server.CLUSTER, "lock"));
    add("sentinel-redisson", "", RedissonLocks.over(RedissonLocks.Server.SENTINEL, "lock"));
    add("replicated-redisson", "", RedissonLocks.over(RedissonLocks.Server.REPLICATED, "lock"));
    for (String kind : new String[] {"fenced", "spin", "multi"}) {
      add("redisson-" + kind, "", RedissonLocks.over(RedissonLocks.Server.SINGLE, kind));
    }
    add("redisson-fair", "silent", RedissonLocks.over(RedissonLocks.Server.SINGLE, "fair"));
    // Acquiring a read lock again does not extend its lease.
    add("redisson-read-write", "fixed",
        RedissonLocks.over(RedissonLocks.Server.SINGLE, "read-write"));
    add("redisson-permit", "hidden", RedissonSemaphores::permits);
    add("redisson-semaphore", "hidden unguarded fixed unending", RedissonSemaphores::semaphore);
    add("redisson-latch", "hidden unguarded fixed unending", RedissonSemaphores::latch);
    add("redisson-rate-limiter", "hidden unguarded fixed brief", RedissonSemaphores::rateLimiter);
    add("jedis", "brief", PlainLocks::jedis);
    add("cluster-jedis", "brief", PlainLocks::jedisCluster);
    add("sentinel-jedis", "brief", PlainLocks::jedisSentinel);
    add("lettuce", "brief", PlainLocks::lettuce);
    add("cluster-lettuce", "brief", PlainLocks::lettuceCluster);
    add("sentinel-lettuce", "brief", PlainLocks::lettuceSentinel);
    add("spring-spin", "", SpringLocks.over(SpringLocks.Server.SINGLE, false));
    add("spring-pubsub", "", SpringLocks.over(SpringLocks.Server.SINGLE, true));
    add("cluster-spring", "", SpringLocks.over(SpringLocks.Server.CLUSTER, false));
    add("sentinel-spring", "", SpringLocks.over(SpringLocks.Server.SENTINEL, false));
    add("shedlock", "brief unguarded", SpringLocks::shedLock);
  }
}
