import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.Lock;
import java.util.function.Predicate;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** Many locks of one Spring Integration registry, whose scheduler renews them. */
final class SpringScale implements Scale.Case {
  /** A lock belongs to a thread, so each lock is always handled by the same one. */
  private final ExecutorService[] threads = new ExecutorService[32];
  private final RedisLockRegistry holder;
  private final RedisLockRegistry rival;
  private final int size;

  SpringScale(String address, long leaseMs, String name, int size) {
    RedisConnectionFactory connections = SpringLocks.connect(SpringLocks.Server.SINGLE, address);
    ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
    scheduler.setPoolSize(threads.length);
    scheduler.initialize();
    holder = new RedisLockRegistry(connections, name, leaseMs);
    holder.setRenewalTaskScheduler(scheduler);
    rival = new RedisLockRegistry(connections, name, leaseMs);
    this.size = size;
    for (int i = 0; i < threads.length; i++) {
      threads[i] = Executors.newSingleThreadExecutor();
    }
  }

  private int each(RedisLockRegistry registry, Predicate<Lock> call) throws Exception {
    return Scale.each(size, i -> threads[i % threads.length].submit(
        (Callable<Boolean>) () -> call.test(registry.obtain(Integer.toString(i)))));
  }

  private static boolean unlock(Lock lock) {
    lock.unlock();
    return true;
  }

  @Override
  public int acquire() throws Exception {
    return each(holder, Lock::tryLock);
  }

  @Override
  public int contend() throws Exception {
    return each(rival, lock -> lock.tryLock() && unlock(lock));
  }

  @Override
  public int release(int turns) throws Exception {
    return each(holder, SpringScale::unlock);
  }
}
