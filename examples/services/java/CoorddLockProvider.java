import io.github.coordd.CoorddException;
import io.github.coordd.Held;
import io.github.coordd.LockBusyException;
import io.github.coordd.LockLostException;
import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import java.time.Duration;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;

/** Gives ShedLock the locks of coordd. */
public final class CoorddLockProvider implements LockProvider {
  private static final Duration LONGEST = Duration.ofDays(1);

  // By thread and not by name, so that a job that outlasts its lock never gets the next token.
  private static final ThreadLocal<Deque<Held>> HOLDS =
      ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

  private final Locker locker;

  /** Takes its locks with the program's locker. */
  public CoorddLockProvider(Locker locker) {
    this.locker = locker;
  }

  /** Returns the lock of the innermost job on this thread, which has the name and the token. */
  public static Held held() {
    var held = HOLDS.get().peek();
    if (held == null) {
      throw new IllegalStateException("this thread runs no job of ShedLock");
    }
    return held;
  }

  @Override
  public Optional<SimpleLock> lock(LockConfiguration job) {
    try {
      var held = locker.lock(job.getName(), Duration.ZERO, options(job));
      var holds = HOLDS.get();
      holds.push(held);
      return Optional.of(() -> unlock(holds, held));
    } catch (LockBusyException e) {
      return Optional.empty();
    } catch (CoorddException | IllegalArgumentException e) {
      throw new LockException("cannot lock " + job.getName(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new LockException("interrupted while locking " + job.getName(), e);
    }
  }

  // A job that is cut off from the cluster keeps running, so its lock must outlast lockAtMostFor
  // without a renewal. The margin is for a session that was opened before the call.
  private static LockOptions options(LockConfiguration job) {
    var atMost = job.getLockAtMostFor();
    var ttl = atMost.plusSeconds(2);
    var options = LockOptions.defaults()
        .withTtl(ttl.compareTo(LONGEST) < 0 ? ttl : LONGEST)
        .withAtLeast(job.getLockAtLeastFor());
    return atMost.compareTo(LONGEST) <= 0 ? options.withMaxHold(atMost) : options;
  }

  private static void unlock(Deque<Held> holds, Held held) {
    holds.remove(held);
    try {
      held.close();
    } catch (LockLostException expected) {
      // The package has logged it. An exception would replace the job's own result or error.
    }
  }
}
