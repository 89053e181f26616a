import io.github.coordd.Locker;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;

/** One run of a job under ShedLock, with a fenced write. */
final class ScheduledReport {
  public static void main(String[] args) throws Throwable {
    var executor = new DefaultLockingTaskExecutor(new CoorddLockProvider(new Locker()));
    var atMost = Duration.ofSeconds(10);
    var atLeast = Duration.ofSeconds(5);
    var job = new LockConfiguration(Instant.now(), "reports:scheduled", atMost, atLeast);
    var result = executor.executeWithLock(() -> {
      var held = CoorddLockProvider.held();
      Reports.write(held);
      return held.token();
    }, job);
    System.out.println(result.wasExecuted() ? "wrote with token " + result.getResult() : "skipped");
  }
}
