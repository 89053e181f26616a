import io.github.coordd.FakeLocker;
import io.github.coordd.Locker;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;
import net.javacrumbs.shedlock.support.LockException;

/** Runs jobs through ShedLock with the sample's provider, and fails if one behaves wrongly. */
final class ProviderCases {
  private static final Duration LONG = Duration.ofHours(1);
  private static final Duration SHORT = Duration.ofSeconds(4);
  private static final LockingTaskExecutor EXECUTOR =
      new DefaultLockingTaskExecutor(new CoorddLockProvider(new Locker()));

  public static void main(String[] args) throws Throwable {
    runningJobExcludesOthers();
    finishedJobKeepsItsLockAtLeast();
    hungJobLosesItsLockAndKeepsItsError();
    lockNeedsNoRenewal(LONG, Duration.ofMinutes(45));
    lockNeedsNoRenewal(Duration.ofDays(1), Duration.ofHours(18));
    lockNeedsNoRenewal(Duration.ofDays(2), Duration.ofHours(18));
    outageGivesTheExceptionOfShedLock();
    try {
      CoorddLockProvider.held();
      throw new AssertionError("a lock has outlasted its job");
    } catch (IllegalStateException expected) {
      System.out.println("passed");
    }
  }

  private static void runningJobExcludesOthers() throws Throwable {
    var job = job("running", LONG, Duration.ZERO);
    long first = EXECUTOR.executeWithLock(() -> {
      long own = token();
      require(runElsewhere(job) == 0, "a running job is skipped");
      require(run(job("nested", LONG, Duration.ZERO)) > own, "a nested job has its own token");
      require(token() == own, "the outer job keeps its token");
      return own;
    }, job).getResult();
    awaitRun(job, first);
  }

  private static void finishedJobKeepsItsLockAtLeast() throws InterruptedException {
    var job = job("at-least", LONG, SHORT);
    long start = System.nanoTime();
    awaitRun(job, run(job));
    // The cluster's clock counts whole milliseconds, from the entry of the grant.
    require(System.nanoTime() - start > SHORT.minusMillis(100).toNanos(), "lockAtLeastFor holds");
  }

  private static void hungJobLosesItsLockAndKeepsItsError() throws Throwable {
    var job = job("at-most", SHORT, Duration.ZERO);
    var failure = new ArithmeticException();
    try {
      EXECUTOR.executeWithLock(() -> {
        long own = token();
        awaitRun(job, own);
        require(token() == own, "a hung job does not get its successor's token");
        require(CoorddLockProvider.held().waitLost(Duration.ZERO), "a hung job knows of its loss");
        return fail(failure);
      }, job);
      throw new AssertionError("the job's error has vanished");
    } catch (ArithmeticException e) {
      require(e == failure, "the caller gets the job's error");
    }
  }

  private static void lockNeedsNoRenewal(Duration atMost, Duration safeFor) {
    var lock = new CoorddLockProvider(new Locker()).lock(job("cut-off", atMost, Duration.ZERO));
    CoorddLockProvider.held().check(safeFor);
    lock.orElseThrow().unlock();
  }

  private static void outageGivesTheExceptionOfShedLock() {
    var locker = new FakeLocker();
    locker.setAvailable(false);
    try {
      new CoorddLockProvider(locker).lock(job("outage", LONG, Duration.ZERO));
      throw new AssertionError("an outage gave no error");
    } catch (LockException expected) {
      // ShedLock's callers catch this class.
    }
  }

  private static LockConfiguration job(String name, Duration atMost, Duration atLeast) {
    return new LockConfiguration(Instant.now(), "provider:" + name, atMost, atLeast);
  }

  private static long token() {
    return CoorddLockProvider.held().token();
  }

  /** Returns the job's token, or 0 if the job was skipped. */
  private static long run(LockConfiguration job) {
    try {
      var result = EXECUTOR.executeWithLock(ProviderCases::token, job);
      return result.wasExecuted() ? result.getResult() : 0;
    } catch (Throwable e) {
      throw new AssertionError(e);
    }
  }

  /** Uses another thread, because ShedLock lets a thread enter its own job again. */
  private static long runElsewhere(LockConfiguration job) {
    return CompletableFuture.supplyAsync(() -> run(job), task -> new Thread(task).start()).join();
  }

  private static void awaitRun(LockConfiguration job, long formerToken)
      throws InterruptedException {
    long token;
    while ((token = runElsewhere(job)) == 0) {
      Thread.sleep(100);
    }
    require(formerToken > 0 && token > formerToken, "the next run has a higher token");
  }

  private static long fail(RuntimeException failure) {
    throw failure;
  }

  private static void require(boolean holds, String expectation) {
    if (!holds) {
      throw new AssertionError("expected that " + expectation);
    }
  }
}
