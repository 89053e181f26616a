import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.RCountDownLatch;
import org.redisson.api.RList;
import org.redisson.api.RLock;
import org.redisson.api.RPermitExpirableSemaphore;
import org.redisson.api.RScoredSortedSet;
import org.redisson.api.RSemaphore;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Redisson with many holders or waiters. Asynchronous calls use fake thread IDs. */
final class RedissonScale {
  /** The lease of locks that are not renewed. */
  private static final long HOUR_MS = 3_600_000;
  /** Above the IDs of the real threads. */
  private static final long FIRST_THREAD = 1_000_000;
  /** From this many holders or waiters on, calls may queue for longer than the default timeouts. */
  private static final int LARGE = 10;

  private final String address;
  private final long leaseMs;
  private final boolean large;
  private final RedissonClient holder;
  private final RedissonClient rival;

  RedissonScale(String address, long leaseMs, int size) {
    this.address = address;
    this.leaseMs = leaseMs;
    large = size >= LARGE;
    holder = connect();
    rival = connect();
  }

  /** Each waiter of a fair lock has a subscription, and by default a client has only 250. */
  private RedissonClient connect() {
    Config config = new Config().setLockWatchdogTimeout(leaseMs).setNettyThreads(2).setThreads(2);
    var server = config.useSingleServer().setAddress("redis://" + address)
        .setConnectionMinimumIdleSize(2).setSubscriptionsPerConnection(500);
    if (large) {
      // A call on a connection that was closed fails only after its timeout, and the watchdog
      // waits for that. So these timeouts suit only runs in which no node restarts.
      server.setTimeout(60_000).setSubscriptionTimeout(60_000);
    }
    return Redisson.create(config);
  }

  Scale.Case open(String kind, String name, int size) {
    BiFunction<RedissonClient, String, RLock> read = (c, n) -> c.getReadWriteLock(n).readLock();
    BiFunction<RedissonClient, String, RLock> write = (c, n) -> c.getReadWriteLock(n).writeLock();
    List<Object> values = IntStream.range(0, size).<Object>mapToObj(i -> "row:" + i).toList();
    return switch (kind) {
      case "locks" ->
          new Holders(name, size, size, RedissonClient::getLock, RedissonClient::getLock);
      case "read-locks" -> new Holders(name, size, Math.min(size, 100), read, write);
      case "read-lock" -> new Holders(name, size, 1, read, write);
      case "multi-lock" -> new MultiLock(name, values);
      case "permits" -> new Permits(name, size, false);
      case "expired-permits" -> new Permits(name, size, true);
      case "semaphore" -> new Semaphore(name, size);
      case "latch" -> new Latch(name, size);
      case "fair-waiters" -> new FairLock(name, size, false);
      case "fair-dead-waiters" -> new FairLock(name, size, true);
      default -> throw new IllegalArgumentException("there is no case " + kind);
    };
  }

  /** Tries a lock once, and releases it. */
  private static CompletableFuture<Boolean> probe(RLock lock) {
    return lock.tryLockAsync(FIRST_THREAD).toCompletableFuture().thenCompose(got -> got
        ? lock.unlockAsync(FIRST_THREAD).thenApply(done -> true)
        : CompletableFuture.completedFuture(false));
  }

  /** Moves all deadlines of a sorted set into the past, instead of waiting for hours. */
  private int expireAll(String key) {
    RScoredSortedSet<String> deadlines = holder.getScoredSortedSet(key, StringCodec.INSTANCE);
    Map<String, Double> past = new HashMap<>();
    int count = 0;
    for (String member : deadlines.readAll()) {
      past.put(member, 1.0);
      if (++count % 250 == 0) {
        deadlines.addAll(past);
        past.clear();
      }
    }
    deadlines.addAll(past);
    return count;
  }

  /** Holders that the watchdog renews, spread evenly over some locks. */
  private final class Holders implements Scale.Case {
    private final List<RLock> held = new ArrayList<>();
    private final List<RLock> wanted = new ArrayList<>();
    private final int size;

    Holders(String name, int size, int locks, BiFunction<RedissonClient, String, RLock> hold,
        BiFunction<RedissonClient, String, RLock> want) {
      this.size = size;
      for (int i = 0; i < locks; i++) {
        held.add(hold.apply(holder, name + ":" + i));
        wanted.add(want.apply(rival, name + ":" + i));
      }
    }

    @Override
    public int acquire() throws Exception {
      return Scale.each(size, i -> held.get(i % held.size()).tryLockAsync(FIRST_THREAD + i));
    }

    @Override
    public int contend() throws Exception {
      return Scale.each(wanted.size(), i -> probe(wanted.get(i)));
    }

    @Override
    public int release(int turns) throws Exception {
      // Redisson 3.45 renews a read lock but not its readers' own keys, so that the first release
      // deletes the lock, on redis-server too. One more reader with a long lease prevents that.
      int extra = size > held.size() ? held.size() : 0;
      Scale.each(extra, i -> held.get(i).lockAsync(HOUR_MS, MILLISECONDS, FIRST_THREAD - 1));
      if (held.size() > 1) {
        int released =
            Scale.each(size, i -> held.get(i % held.size()).unlockAsync(FIRST_THREAD + i));
        Scale.each(extra, i -> held.get(i).unlockAsync(FIRST_THREAD - 1));
        return released;
      }
      int released = 0;
      for (; released < Math.min(size, turns); released++) {
        held.get(0).unlockAsync(FIRST_THREAD + released).get();
      }
      held.get(0).forceUnlock();
      return released;
    }
  }

  /** One lock on many keys, which the watchdog renews. */
  private final class MultiLock implements Scale.Case {
    private final RLock held;
    private final RLock wanted;
    private final int size;

    MultiLock(String name, List<Object> values) {
      size = values.size();
      held = holder.getMultiLock(name, values);
      wanted = rival.getMultiLock(name, values);
    }

    @Override
    public int acquire() {
      return held.tryLock() ? size : 0;
    }

    @Override
    public int contend() throws Exception {
      return probe(wanted).get() ? 1 : 0;
    }

    @Override
    public int release(int turns) {
      held.unlock();
      return size;
    }
  }

  /** All permits of a semaphore have holders, which renew and release them or let them expire. */
  private final class Permits implements Scale.Case {
    private final String name;
    private final RPermitExpirableSemaphore semaphore;
    private final String[] ids;
    private final boolean expire;

    Permits(String name, int size, boolean expire) {
      this.name = name;
      this.expire = expire;
      semaphore = holder.getPermitExpirableSemaphore(name);
      ids = new String[size];
    }

    @Override
    public int acquire() throws Exception {
      semaphore.trySetPermits(ids.length);
      return Scale.each(ids.length, i -> semaphore.tryAcquireAsync(0, HOUR_MS, MILLISECONDS)
          .toCompletableFuture().thenApply(id -> (ids[i] = id) != null));
    }

    @Override
    public int contend() {
      return rival.getPermitExpirableSemaphore(name).tryAcquire() == null ? 0 : 1;
    }

    @Override
    public int release(int turns) throws Exception {
      if (expire) {
        expireAll("{" + name + "}:timeout");
      } else {
        Scale.each(ids.length, i -> semaphore.updateLeaseTimeAsync(ids[i], HOUR_MS, MILLISECONDS)
            .toCompletableFuture().thenCompose(renewed -> renewed
                ? semaphore.tryReleaseAsync(ids[i]) : CompletableFuture.completedFuture(false)));
      }
      return semaphore.availablePermits();
    }
  }

  /** Waiters at a semaphore without a free permit; each passes its permit on. */
  private final class Semaphore implements Scale.Case {
    private final String name;
    private final RSemaphore semaphore;
    private final List<Future<?>> waiters = new ArrayList<>();
    private final int size;

    Semaphore(String name, int size) {
      this.name = name;
      this.size = size;
      semaphore = holder.getSemaphore(name);
    }

    @Override
    public int acquire() throws Exception {
      semaphore.trySetPermits(0);
      while (waiters.size() < size) {
        waiters.add(semaphore.acquireAsync().toCompletableFuture()
            .thenCompose(got -> semaphore.releaseAsync()));
        if (waiters.size() % 50 == 0) {
          semaphore.availablePermits(); // so that the client's own queue stays short
        }
      }
      return size - (int) waiters.stream().filter(Future::isDone).count();
    }

    @Override
    public int contend() {
      return rival.getSemaphore(name).tryAcquire() ? 1 : 0;
    }

    @Override
    public int release(int turns) throws Exception {
      rival.getSemaphore(name).release(Math.min(size, 8));
      return Scale.each(size, waiters::get);
    }
  }

  /** A latch with a count and a waiter for each holder. */
  private final class Latch implements Scale.Case {
    private final RCountDownLatch latch;
    private final RCountDownLatch other;
    private final List<Future<?>> waiters = new ArrayList<>();
    private final int size;

    Latch(String name, int size) {
      this.size = size;
      latch = holder.getCountDownLatch(name);
      other = rival.getCountDownLatch(name);
    }

    @Override
    public int acquire() {
      latch.trySetCount(size);
      while (waiters.size() < size) {
        waiters.add(latch.awaitAsync());
        if (waiters.size() % 50 == 0) {
          latch.getCount(); // so that the client's own queue stays short
        }
      }
      return size - (int) waiters.stream().filter(Future::isDone).count();
    }

    @Override
    public int contend() {
      return other.trySetCount(1) ? 1 : 0;
    }

    @Override
    public int release(int turns) throws Exception {
      Scale.each(size, i -> other.countDownAsync());
      return Scale.each(size, waiters::get);
    }
  }

  /** A held fair lock with a queue, whose waiters take their turns or end with their client. */
  private final class FairLock implements Scale.Case {
    private final String name;
    private final RLock lock;
    private final RList<String> queue;
    private final RedissonClient waiting = connect();
    private final List<Future<?>> waiters = new ArrayList<>();
    private final int size;
    private final boolean dead;

    FairLock(String name, int size, boolean dead) {
      this.name = name;
      this.size = size;
      this.dead = dead;
      lock = holder.getFairLock(name);
      queue = holder.getList("redisson_lock_queue:{" + name + "}", StringCodec.INSTANCE);
    }

    @Override
    public int acquire() throws Exception {
      lock.lock(HOUR_MS, MILLISECONDS);
      RLock wanted = waiting.getFairLock(name);
      while (waiters.size() < size) {
        waiters.add(wanted.lockAsync(HOUR_MS, MILLISECONDS, FIRST_THREAD + waiters.size()));
        while ((waiters.size() % 50 == 0 || waiters.size() == size)
            && queue.size() < waiters.size()) {
          failIfAnyIsDone();
          Thread.sleep(5);
        }
      }
      return queue.size();
    }

    private void failIfAnyIsDone() throws Exception {
      for (Future<?> waiter : waiters) {
        if (waiter.isDone()) {
          waiter.get();
          throw new IllegalStateException("a waiter got the lock while it was held");
        }
      }
    }

    /** Waits briefly, so that it joins the queue and leaves it again. */
    @Override
    public int contend() throws InterruptedException {
      return rival.getFairLock(name).tryLock(100, HOUR_MS, MILLISECONDS) ? 1 : 0;
    }

    @Override
    public int release(int turns) throws Exception {
      failIfAnyIsDone();
      String deadlines = "redisson_lock_timeout:{" + name + "}";
      String alive = "redisson_lock_alive:{" + name + "}"; // Redisson 3 has no such key
      if (dead) {
        waiting.shutdown(0, 1_000, MILLISECONDS);
        lock.unlock();
        expireAll(alive);
        return expireAll(deadlines); // the next client that tries the lock removes them all
      }
      List<String> order = queue.range(0, turns - 1);
      lock.unlock();
      for (String waiter : order) {
        long thread = Long.parseLong(waiter.substring(waiter.lastIndexOf(':') + 1));
        waiters.get((int) (thread - FIRST_THREAD)).get();
        waiting.getFairLock(name).unlockAsync(thread).get();
      }
      if (order.size() < size) {
        // The next waiter holds the lock by then, so that client has no request in flight.
        while (!lock.isLocked()) {
          Thread.sleep(5);
        }
        waiting.shutdown(0, 1_000, MILLISECONDS);
        holder.getKeys().delete(name, queue.getName(), deadlines, alive);
      }
      return order.size();
    }
  }
}
