import io.github.coordd.LockLostException;
import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;

/**
 * A user's program: Write NAME TTL-SECONDS. It takes a lock, waits for input, and makes a guarded
 * write without checking its lock.
 */
final class Write {
  public static void main(String[] args) throws Exception {
    var options = LockOptions.defaults().withTtl(Duration.ofSeconds(Long.parseLong(args[1])));
    try (var held = new Locker().lock(args[0], Duration.ofSeconds(60), options)) {
      System.out.println(held.token());
      System.in.read();
      System.out.println(guardedWrite(args[0], held.token()));
    } catch (LockLostException e) {
      System.out.println("lost");
      return;
    }
    System.out.println("released");
  }

  private static String guardedWrite(String name, long token) throws SQLException {
    try (var database = DriverManager.getConnection(System.getenv("JDBC_URL"))) {
      database.setAutoCommit(false);
      for (var sql : List.of("SELECT coordd_fence(?, ?)", "INSERT INTO writes VALUES (?, ?)")) {
        try (var statement = database.prepareStatement(sql)) {
          statement.setString(1, name);
          statement.setLong(2, token);
          statement.execute();
        }
      }
      database.commit();
      return "written";
    } catch (SQLException e) {
      if (!"ZF001".equals(e.getSQLState())) {
        throw e;
      }
      return "refused";
    }
  }
}
