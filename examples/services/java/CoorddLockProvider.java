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

/** Gives ShedLock the locks of coordd. lockAtMostFor must be from 500 ms to one day. */
public final class CoorddLockProvider implements LockProvider {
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
    var options = LockOptions.defaults()
        .withMaxHold(job.getLockAtMostFor())
        .withAtLeast(job.getLockAtLeastFor());
    try {
      var held = locker.lock(job.getName(), Duration.ZERO, options);
      var holds = HOLDS.get();
      holds.push(held);
      return Optional.of(() -> unlock(holds, held));
    } catch (LockBusyException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new LockException("interrupted while locking " + job.getName(), e);
    }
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
