import com.zaxxer.hikari.HikariDataSource;
import io.github.coordd.Locker;
import io.github.coordd.Partition;
import io.github.coordd.WorkerOptions;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** A fenced outbox relay: Relay ID. Each partition's messages are published once, and in order. */
final class Relay {
  private static final String PUBLISH =
      """
      WITH sent AS (
        DELETE FROM outbox WHERE id IN (SELECT id FROM outbox WHERE part = ? ORDER BY id LIMIT 100)
        RETURNING id, payload)
      INSERT INTO published (id, payload, token) SELECT id, payload, ? FROM sent ORDER BY id
      """;
  private static final HikariDataSource DATABASE = new HikariDataSource();

  private static void relay(Partition part) throws InterruptedException, SQLException {
    var pause = Duration.ZERO;
    while (!part.waitMoving(pause)) {
      pause = publish(part) ? Duration.ZERO : Duration.ofSeconds(1);
    }
  }

  /** Reports whether there were messages. Closing the connection rolls a failure back. */
  private static boolean publish(Partition part) throws SQLException {
    try (var db = DATABASE.getConnection();
        var pending = db.prepareStatement("SELECT 1 FROM outbox WHERE part = ? LIMIT 1");
        var guard = db.prepareStatement("SELECT coordd_fence(?, ?)");
        var publish = db.prepareStatement(PUBLISH)) {
      pending.setInt(1, part.number());
      if (!pending.executeQuery().next()) {
        return false;
      }
      db.setAutoCommit(false);
      guard.setString(1, part.name());
      guard.setLong(2, part.token());
      guard.execute();
      publish.setInt(1, part.number());
      publish.setLong(2, part.token());
      publish.execute();
      db.commit();
      return true;
    }
  }

  private static boolean isHealthy() throws SQLException {
    try (var db = DATABASE.getConnection();
        var statement = db.createStatement()) {
      return statement.execute("SELECT 1");
    }
  }

  public static void main(String[] args) throws InterruptedException {
    DATABASE.setJdbcUrl(System.getenv("JDBC_URL"));
    DATABASE.setMaximumPoolSize(4); // All partitions share these connections.
    // A process that is paused inside a transaction would otherwise block its successor.
    DATABASE.setConnectionInitSql("SET idle_in_transaction_session_timeout = '10s'");

    var locker = new Locker();
    var stopped = new CompletableFuture<Void>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      locker.close();
      stopped.join(); // The JVM would otherwise halt before the hand-over has ended.
    }));
    try {
      var options = WorkerOptions.of(args[0]).withHealthy(Relay::isHealthy);
      locker.pool("outbox", 32).run(options, Relay::relay);
    } finally {
      stopped.complete(null);
    }
  }
}
