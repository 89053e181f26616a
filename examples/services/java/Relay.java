import com.zaxxer.hikari.HikariDataSource;
import io.github.coordd.Locker;
import io.github.coordd.Partition;
import io.github.coordd.WorkerOptions;
import java.sql.SQLException;
import java.time.Duration;

/** A fenced outbox relay: Relay ID. Each partition's messages are published once, and in order. */
final class Relay {
  private static final String PUBLISH =
      """
      WITH sent AS (
        DELETE FROM outbox WHERE id IN (SELECT id FROM outbox WHERE part = ? ORDER BY id LIMIT 100)
        RETURNING id, payload)
      INSERT INTO published (id, payload, token) SELECT id, payload, ? FROM sent ORDER BY id
      """;
  private static final HikariDataSource DATABASE = connect(4); // All partitions share these.
  // The health check must not wait behind a backlog.
  private static final HikariDataSource HEALTH = connect(1);

  private static HikariDataSource connect(int connections) {
    var source = new HikariDataSource();
    source.setJdbcUrl(System.getenv("JDBC_URL"));
    source.setMaximumPoolSize(connections);
    // A partition cannot move while its function waits for the database.
    source.setConnectionTimeout(15_000);
    source.addDataSourceProperty("socketTimeout", "10");
    // A process that is paused inside a transaction would otherwise block its successor.
    source.setConnectionInitSql(
        "SET statement_timeout = '8s'; SET idle_in_transaction_session_timeout = '10s'");
    return source;
  }

  private static void relay(Partition part) throws InterruptedException, SQLException {
    var pause = Duration.ZERO;
    while (!part.waitMoving(pause)) {
      // Without a pause, a backlog would take its connection back from the partitions that wait.
      pause = Duration.ofMillis(publish(part) ? 10 : 1000);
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
    try (var db = HEALTH.getConnection();
        var statement = db.createStatement()) {
      return statement.execute("SELECT 1");
    }
  }

  public static void main(String[] args) throws InterruptedException {
    var locker = new Locker();
    // At SIGTERM or Ctrl-C, close hands the partitions over, and waits up to 25 s for that.
    Runtime.getRuntime().addShutdownHook(new Thread(locker::close));
    var options = WorkerOptions.of(args[0]).withHealthy(Relay::isHealthy);
    locker.pool("outbox", 32).run(options, Relay::relay);
  }
}
