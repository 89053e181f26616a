import io.github.coordd.Locker;
import java.time.Instant;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Calls the job of SpringReport inside a transaction that is rolled back, and then at each time of
 * the arguments.
 */
final class SpringCases {
  public static void main(String[] args) throws InterruptedException {
    var source = new DriverManagerDataSource(System.getenv("JDBC_URL"));
    var job = new SpringReport.Job(new Locker(), source);
    new TransactionTemplate(new JdbcTransactionManager(source)).executeWithoutResult(status -> {
      status.setRollbackOnly();
      try {
        System.out.print(job.run(SpringReport.Job.tick(Instant.parse(args[0]))));
      } catch (IllegalStateException | InterruptedException e) {
        System.out.print(e.getMessage());
      }
    });
    for (String time : args) {
      System.out.print(", " + job.run(SpringReport.Job.tick(Instant.parse(time))));
    }
    System.out.println();
  }
}
