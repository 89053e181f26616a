import io.github.coordd.LockLostException;
import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import io.github.coordd.LockerClosedException;
import io.github.coordd.UnavailableException;
import java.sql.SQLException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A leader's loop: Leader ADDRESS. Of all instances, one writes a report every second. */
final class Leader {
  private static final String NAME = "reports:leader";
  private static final Locker LOCKER = new Locker();
  private static final CompletableFuture<Void> STOPPED = new CompletableFuture<>();
  private static volatile boolean stopping;

  private static void stop() {
    stopping = true; // ends the work of a leader
    LOCKER.close(); // ends the wait of a standby
    // The JVM would otherwise halt before the release. Work that hangs must not prevent the exit.
    STOPPED.completeOnTimeout(null, 25, TimeUnit.SECONDS).join();
  }

  private static void lead(String address) throws InterruptedException, SQLException {
    LOCKER.holder(NAME).ifPresent(leader -> System.out.println("following " + leader.meta()));
    var options = LockOptions.defaults().withTtl(Duration.ofSeconds(10)).withMeta(address);
    try (var held = LOCKER.lock(NAME, ChronoUnit.FOREVER.getDuration(), options)) {
      System.out.println("leading with token " + held.token());
      while (!held.waitLost(Duration.ofSeconds(1)) && !stopping) {
        Reports.write(held);
      }
    }
  }

  public static void main(String[] args) throws InterruptedException {
    Runtime.getRuntime().addShutdownHook(new Thread(Leader::stop));
    try {
      while (true) {
        try {
          lead(args[0]);
        } catch (LockerClosedException e) {
          return;
        } catch (LockLostException | UnavailableException | SQLException e) {
          System.out.println("not leading: " + e.getMessage());
          Thread.sleep(1000);
        }
      }
    } finally {
      STOPPED.complete(null);
    }
  }
}
