import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.zaxxer.hikari.HikariDataSource;
import io.github.coordd.CoorddException;
import io.github.coordd.LockLostException;
import io.github.coordd.Locker;
import io.github.coordd.NotOwnerException;
import io.github.coordd.ParkedException;
import io.github.coordd.Partition;
import io.github.coordd.Pool;
import io.github.coordd.WorkerOptions;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.CharacterCodingException;
import java.util.HashMap;
import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.SmartLifecycle;
import org.springframework.dao.DataAccessException;
import org.springframework.http.HttpHeaders;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;

/**
 * A Spring Boot worker behind gateway.ts: Counter HOST:PORT. It counts the requests for its keys.
 * Spring calls {@link #stop}, then drains the web server, and then calls {@link #close}.
 */
@RestController
@EnableAutoConfiguration
final class Counter implements SmartLifecycle, AutoCloseable {
  private static final String POOL = "counters";
  private static final String WRITE =
      "INSERT INTO counters VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value";

  private final Locker locker = new Locker();
  private final Pool pool = locker.pool(POOL, 32);
  private final HikariDataSource source = connect(4);
  // The health check must not wait behind the requests.
  private final HikariDataSource healthSource = connect(1);
  private final JdbcClient database = JdbcClient.create(source);
  private final TransactionTemplate transaction =
      new TransactionTemplate(new JdbcTransactionManager(source));
  private final String address;
  private volatile boolean isRunning;

  Counter(@Value("${counter.address}") String address) {
    this.address = address;
  }

  private static HikariDataSource connect(int connections) {
    var source = new HikariDataSource();
    source.setJdbcUrl(System.getenv("JDBC_URL"));
    source.setMaximumPoolSize(connections);
    // A partition cannot move while a block waits for the database.
    source.setConnectionTimeout(5_000);
    source.addDataSourceProperty("socketTimeout", "10");
    source.setConnectionInitSql(
        "SET statement_timeout = '8s'; SET idle_in_transaction_session_timeout = '10s'");
    return source;
  }

  /** After this fence, no former owner can write, so the cache stays correct. */
  private Map<String, Long> load(Partition part) {
    transaction.executeWithoutResult(_ -> fence(part));
    return new HashMap<>();
  }

  private void fence(Partition part) {
    database.sql("SELECT coordd_fence(?, ?)").params(part.name(), part.token()).query().rowSet();
  }

  /** It commits before the answer, so a crash loses no acknowledged count, and no save is due. */
  private long increment(Partition part, String key) {
    Map<String, Long> cache = part.state();
    synchronized (cache) { // Blocks of one partition run concurrently.
      part.check(); // After a loss, the requests that have queued here fail at once.
      Long cached = cache.remove(key); // After a failure, only the database knows the value.
      long value = transaction.execute(_ -> {
        fence(part);
        long next = 1 + (cached != null ? cached : read(key));
        database.sql(WRITE).params(key, next).update();
        return next;
      });
      cache.put(key, value);
      return value;
    }
  }

  /** FOR UPDATE waits for a commit whose answer was lost. */
  private long read(String key) {
    return database.sql("SELECT value FROM counters WHERE key = ? FOR UPDATE").param(key)
        .query(Long.class).optional().orElse(0L);
  }

  @PostMapping("/")
  ResponseEntity<String> count(@RequestHeader HttpHeaders headers)
      throws CharacterCodingException, InterruptedException {
    String key = key(headers);
    var answer = ResponseEntity.status(503).body("the partition was lost");
    try (var part = pool.serve(key)) {
      answer = ResponseEntity.ok(Long.toString(increment(part, key)));
    } catch (LockLostException expected) {
      // A loss after the commit is no error, because the guard has accepted the write.
    }
    return answer;
  }

  @GetMapping("/ready")
  ResponseEntity<Void> ready() {
    return ResponseEntity.status(pool.hasStarted() ? 200 : 503).build();
  }

  private static String key(HttpHeaders headers) throws CharacterCodingException {
    String bytes = headers.getFirst("Coordd-Pool-Key");
    if (bytes == null && headers.getFirst("Coordd-Pool-Key-Escaped") instanceof String escaped) {
      bytes = URLDecoder.decode(escaped.replace("+", "%2B"), ISO_8859_1);
    } else if (bytes == null) {
      throw new IllegalArgumentException("the request has no key");
    }
    return UTF_8.newDecoder().decode(ISO_8859_1.encode(bytes)).toString();
  }

  @ExceptionHandler({IllegalArgumentException.class, CharacterCodingException.class})
  ResponseEntity<String> onBadKey() {
    return ResponseEntity.badRequest().body("the request needs a key in UTF-8");
  }

  @ExceptionHandler({DataAccessException.class, TransactionException.class})
  ResponseEntity<String> onDatabaseFailure(RuntimeException error) {
    System.getLogger("counter").log(System.Logger.Level.WARNING, error);
    return ResponseEntity.status(503)
        .body("the database has failed, and may have counted the request");
  }

  /** The block has not run, so the gateway tries again. */
  @ExceptionHandler({NotOwnerException.class, ParkedException.class})
  ResponseEntity<String> onRefusal(CoorddException error) {
    var answer = ResponseEntity.status(421)
        .header("Coordd-Pool", POOL).header("Coordd-Pool-Worker", address);
    if (!(error instanceof NotOwnerException refusal)) {
      return answer.header("Coordd-Pool-Parked", "1").body(error.getMessage());
    }
    refusal.route().ifPresent(route -> {
      answer.header("Coordd-Pool-Incarnation", route.incarnation())
          .header("Coordd-Pool-Partition", Integer.toString(route.partition()));
      if (!route.worker().isEmpty() && !route.worker().equals(address)) {
        answer.header("Coordd-Pool-Owner", route.worker())
            .header("Coordd-Pool-Address", route.address())
            .header("Coordd-Pool-Token", Long.toString(route.token()));
      }
    });
    return answer.body(error.getMessage());
  }

  /** The default phase starts after the web server, and stops before it. */
  @Override
  public void start() {
    isRunning = true;
    var health = JdbcClient.create(healthSource);
    var options = WorkerOptions.of(address).withAddress(address).withLoad(this::load)
        .withHealthy(() -> health.sql("SELECT true").query(Boolean.class).single());
    Thread.ofPlatform().name("worker").start(() -> {
      try {
        pool.run(options);
      } catch (InterruptedException | RuntimeException e) {
        e.printStackTrace();
        System.exit(1); // The process is useless without its worker.
      }
    });
  }

  @Override
  public void stop() {
    isRunning = false;
    pool.leave();
  }

  @Override
  public boolean isRunning() {
    return isRunning;
  }

  @Override
  public void close() {
    locker.close();
    source.close();
    healthSource.close();
  }

  public static void main(String[] args) {
    URI own = URI.create("http://" + args[0]);
    SpringApplication.run(Counter.class, "--counter.address=" + args[0],
        "--server.address=" + own.getHost(), "--server.port=" + own.getPort());
  }
}
