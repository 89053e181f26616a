import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.redisson.api.RCountDownLatch;
import org.redisson.api.RPermitExpirableSemaphore;
import org.redisson.api.RRateLimiter;
import org.redisson.api.RSemaphore;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;

/** Redisson's semaphores and rate limiter with one permit, and its latch. */
final class RedissonSemaphores {
  private RedissonSemaphores() {}

  private static RedissonClient connect(String[] servers) {
    return RedissonLocks.connect(RedissonLocks.Server.SINGLE, servers[0]);
  }

  static Library permits(String[] servers, int owner) {
    RedissonClient client = connect(servers);
    return (name, ttlMs, waitMs) -> {
      RPermitExpirableSemaphore semaphore = client.getPermitExpirableSemaphore(name);
      semaphore.trySetPermits(1);
      String id = semaphore.tryAcquire(waitMs, ttlMs, TimeUnit.MILLISECONDS);
      return id == null ? null : new Permit(name, semaphore, id);
    };
  }

  private record Permit(String key, RPermitExpirableSemaphore semaphore, String id)
      implements Library.Held {
    @Override
    public boolean extend(long ttlMs) {
      return semaphore.updateLeaseTime(id, ttlMs, TimeUnit.MILLISECONDS);
    }

    @Override
    public boolean release() {
      return semaphore.tryRelease(id);
    }
  }

  static Library semaphore(String[] servers, int owner) {
    RedissonClient client = connect(servers);
    return (name, ttlMs, waitMs) -> {
      RSemaphore semaphore = client.getSemaphore(name);
      semaphore.trySetPermits(1);
      return semaphore.tryAcquire(Duration.ofMillis(waitMs))
          ? new Unowned(name, semaphore::release) : null;
    };
  }

  /** One permit for each TTL. A client that would wait sets the rate; a single attempt uses it. */
  static Library rateLimiter(String[] servers, int owner) {
    RedissonClient client = connect(servers);
    return (name, ttlMs, waitMs) -> {
      RRateLimiter limiter = client.getRateLimiter(name);
      Duration interval = Duration.ofMillis(ttlMs);
      if (!limiter.trySetRate(RateType.OVERALL, 1, interval)
          && waitMs > 0 && limiter.getConfig().getRateInterval() != ttlMs) {
        limiter.setRate(RateType.OVERALL, 1, interval);
      }
      return limiter.tryAcquire() ? new Unowned(name, () -> limiter.release(1)) : null;
    };
  }

  /** The client that sets the latch holds it. Others retry when it is counted down. */
  static Library latch(String[] servers, int owner) {
    RedissonClient client = connect(servers);
    return (name, ttlMs, waitMs) -> {
      RCountDownLatch latch = client.getCountDownLatch(name);
      long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs);
      while (!latch.trySetCount(1)) {
        long leftMs = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
        if (leftMs <= 0 || !latch.await(leftMs, TimeUnit.MILLISECONDS)) {
          return null;
        }
      }
      return new Unowned(name, latch::countDown);
    };
  }

  /** A hold that any client can release. */
  private record Unowned(String key, Runnable giveBack) implements Library.Held {
    @Override
    public boolean extend(long ttlMs) {
      throw new UnsupportedOperationException();
    }

    @Override
    public boolean release() {
      giveBack.run();
      return true;
    }
  }
}
