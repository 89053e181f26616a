import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import io.github.coordd.Partition;
import io.github.coordd.WorkerOptions;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Share POOL ID. The comment of the type sharedPool describes it. */
final class Share {
  private static Connection database;

  public static void main(String[] args) throws InterruptedException, SQLException {
    database = DriverManager.getConnection(System.getenv("JDBC_URL"));
    var locker = new Locker();
    var wait = Duration.ofMinutes(1);
    locker.once(args[0] + ":tick", "1", wait, LockOptions.defaults(),
        held -> addStep(held.names().getFirst(), held.token(), 1));
    locker.oncePer(args[0] + ":period", Duration.ofDays(1), wait,
        held -> addStep(held.names().getFirst(), held.token(), 1));

    var stopped = new CompletableFuture<Void>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      locker.close();
      stopped.join();
    }));
    try {
      var options = WorkerOptions.of(args[1]).withTtl(Duration.ofSeconds(8));
      locker.pool(args[0], 16).run(options, Share::work);
    } finally {
      stopped.complete(null);
    }
  }

  private static void work(Partition part) throws InterruptedException, SQLException {
    report("started", part, System.currentTimeMillis());
    try {
      int step = query("SELECT last_step(?, ?)", part.name(), part.token());
      while (!part.waitMoving(Duration.ZERO)) {
        Thread.sleep(200);
        step = addStep(part.name(), part.token(), step + 1);
        report("wrote", part, step);
      }
    } finally {
      report("stopped", part, System.currentTimeMillis());
    }
  }

  private static void report(String event, Partition part, long value) {
    System.out.println(event + " " + part.name() + " " + part.token() + " " + value);
  }

  private static int addStep(String name, long token, int step) throws SQLException {
    return query("SELECT add_step(?, ?, ?)", name, token, step);
  }

  private static int query(String sql, Object... values) throws SQLException {
    try (var statement = database.prepareStatement(sql)) {
      for (int i = 0; i < values.length; i++) {
        statement.setObject(i + 1, values[i]);
      }
      var rows = statement.executeQuery();
      rows.next();
      return rows.getInt(1);
    }
  }
}
