import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import io.github.coordd.LockerClosedException;
import io.github.coordd.Outcome;
import java.time.Duration;
import java.time.Instant;
import javax.sql.DataSource;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** A job with Spring's scheduler. Of all instances, one writes a report every five seconds. */
@Configuration(proxyBeanMethods = false)
@EnableScheduling
class SpringReport {
  static final class Job {
    private static final String NAME = "reports:spring";
    private static final long STEP_SECONDS = 5; // A step above a day also needs withKeep.
    private static final LockOptions OPTIONS =
        LockOptions.defaults().withTtl(Duration.ofSeconds(10));
    // It outlasts the work plus the TTL, so this instance takes over a run that fails elsewhere.
    private static final Duration WAIT = Duration.ofMinutes(1);

    private final Locker locker;
    private final JdbcTemplate database;
    private final TransactionTemplate transaction;

    Job(Locker locker, DataSource source) {
      this.locker = locker;
      database = new JdbcTemplate(source);
      transaction = new TransactionTemplate(new JdbcTransactionManager(source));
    }

    @Scheduled(cron = "*/5 * * * * *")
    void onSchedule() throws InterruptedException {
      String tick = tick(Instant.now());
      try {
        System.out.println(tick + " " + run(tick));
      } catch (LockerClosedException expected) {
        // The application is stopping.
      }
    }

    /** Spring gives no scheduled time. The added second covers a timer that fires early. */
    static String tick(Instant now) {
      long seconds = now.getEpochSecond() + 1;
      return Instant.ofEpochSecond(seconds - seconds % STEP_SECONDS).toString();
    }

    Outcome run(String tick) throws InterruptedException {
      // The work would join that transaction, which could roll back after the run is marked.
      if (TransactionSynchronizationManager.isActualTransactionActive()) {
        throw new IllegalStateException("call the job outside a transaction");
      }
      return locker.once(NAME, tick, WAIT, OPTIONS, held -> {
        transaction.executeWithoutResult(_ -> {
          database.queryForList("SELECT coordd_fence(?, ?)", NAME, held.token());
          database.update("INSERT INTO reports (token) VALUES (?)", held.token());
        });
        held.done(); // The commit has succeeded, so this marks the run, even after a loss.
      });
    }
  }

  /**
   * Closes the Locker after the web server has drained, so that running requests get their locks,
   * and before Spring waits for its executors, so that no waiting job delays the exit.
   */
  static final class LockerLifecycle implements SmartLifecycle {
    private final Locker locker;
    private volatile boolean isRunning;

    LockerLifecycle(Locker locker) {
      this.locker = locker;
    }

    @Override
    public int getPhase() {
      return ThreadPoolTaskScheduler.DEFAULT_PHASE + 1; // Higher phases stop first.
    }

    @Override
    public void start() {
      isRunning = true;
    }

    @Override
    public void stop() {
      isRunning = false;
      locker.close(); // Running work keeps its lock.
    }

    @Override
    public boolean isRunning() {
      return isRunning;
    }

    @Override
    public boolean isPauseable() {
      return false; // Spring pauses contexts between tests, and a Locker cannot be reopened.
    }
  }

  @Bean
  Locker locker() {
    return new Locker();
  }

  @Bean
  Job job(Locker locker) {
    return new Job(locker, new DriverManagerDataSource(System.getenv("JDBC_URL")));
  }

  /** Each job needs a thread, or one that waits would make the calls of the others late. */
  @Bean
  ThreadPoolTaskScheduler taskScheduler() {
    var scheduler = new ThreadPoolTaskScheduler();
    scheduler.setPoolSize(4);
    return scheduler;
  }

  @Bean
  LockerLifecycle lockerLifecycle(Locker locker) {
    return new LockerLifecycle(locker);
  }

  public static void main(String[] args) {
    new AnnotationConfigApplicationContext(SpringReport.class).registerShutdownHook();
  }
}
