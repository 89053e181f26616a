import io.github.coordd.Held;
import java.sql.DriverManager;
import java.sql.SQLException;

/** The fenced write of {@link Leader} and {@link ScheduledReport}. */
final class Reports {
  static void write(Held held) throws SQLException {
    try (var db = DriverManager.getConnection(System.getenv("JDBC_URL"));
        var guard = db.prepareStatement("SELECT coordd_fence(?, ?)");
        var insert = db.prepareStatement("INSERT INTO reports (token) VALUES (?)")) {
      db.setAutoCommit(false);
      for (var name : held.names()) {
        guard.setString(1, name);
        guard.setLong(2, held.token());
        guard.execute();
      }
      insert.setLong(1, held.token());
      insert.execute();
      db.commit();
    }
  }
}
