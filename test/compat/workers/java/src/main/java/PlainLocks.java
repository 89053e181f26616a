import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.params.SetParams;

/** A lock made of SET NX PX and owner-checking scripts, for clients without a lock API. */
record PlainLocks(Commands commands) implements Library {
  private static final String RELEASE =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end "
      + "return 0";
  private static final String EXTEND =
      "if redis.call('get', KEYS[1]) == ARGV[1] then "
      + "return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0";

  /** The operations that a client must provide. */
  interface Commands {
    boolean setIfAbsent(String name, String value, long ttlMs);

    long eval(String script, String name, String... arguments);
  }

  @Override
  public Held take(String name, long ttlMs, long waitMs) {
    String value = UUID.randomUUID().toString();
    return commands.setIfAbsent(name, value, ttlMs) ? new Taken(commands, name, value) : null;
  }

  private record Taken(Commands commands, String key, String holder) implements Held {
    @Override
    public boolean extend(long ttlMs) {
      return commands.eval(EXTEND, key, holder, Long.toString(ttlMs)) == 1;
    }

    @Override
    public boolean release() {
      return commands.eval(RELEASE, key, holder) == 1;
    }
  }

  static Library jedis(String[] servers, int owner) {
    return new PlainLocks(new Jedis(
        redis.clients.jedis.RedisClient.create(HostAndPort.from(servers[0]))));
  }

  static Library jedisCluster(String[] servers, int owner) {
    return new PlainLocks(new Jedis(
        redis.clients.jedis.RedisClusterClient.create(HostAndPort.from(servers[0]))));
  }

  static Library jedisSentinel(String[] servers, int owner) {
    return new PlainLocks(new Jedis(RedisSentinelClient.builder().masterName("mymaster")
        .sentinels(Set.of(HostAndPort.from(servers[0]))).build()));
  }

  static Library lettuce(String[] servers, int owner) {
    return new PlainLocks(new Lettuce(
        RedisClient.create("redis://" + servers[0]).connect().sync()));
  }

  static Library lettuceCluster(String[] servers, int owner) {
    return new PlainLocks(new Lettuce(
        RedisClusterClient.create("redis://" + servers[0]).connect().sync()));
  }

  static Library lettuceSentinel(String[] servers, int owner) {
    HostAndPort sentinel = HostAndPort.from(servers[0]);
    RedisURI address = RedisURI.Builder
        .sentinel(sentinel.getHost(), sentinel.getPort(), "mymaster").build();
    return new PlainLocks(new Lettuce(RedisClient.create(address).connect().sync()));
  }

  private record Jedis(UnifiedJedis client) implements Commands {
    @Override
    public boolean setIfAbsent(String name, String value, long ttlMs) {
      return client.set(name, value, SetParams.setParams().nx().px(ttlMs)) != null;
    }

    @Override
    public long eval(String script, String name, String... arguments) {
      return (Long) client.eval(script, List.of(name), List.of(arguments));
    }
  }

  private record Lettuce(RedisClusterCommands<String, String> client) implements Commands {
    @Override
    public boolean setIfAbsent(String name, String value, long ttlMs) {
      return client.set(name, value, SetArgs.Builder.nx().px(ttlMs)) != null;
    }

    @Override
    public long eval(String script, String name, String... arguments) {
      Long changed =
          client.eval(script, ScriptOutputType.INTEGER, new String[] {name}, arguments);
      return changed;
    }
  }
}
