import io.github.coordd.Locker;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;
import org.redisson.Redisson;
import org.redisson.config.Config;
import org.redisson.config.ConstantDelay;

/** The program for Java; see the package comment of rehearsal. */
class Cycles {
  interface Cycle {
    void run(String name) throws InterruptedException;
  }

  static Cycle connect(String library, String url, String caFile) throws Exception {
    if (library.equals("coordd-java")) {
      Locker locker = Locker.builder().endpoints(url).tlsCa(Path.of(caFile)).build();
      return name -> locker.lock(name, Duration.ofSeconds(30)).close();
    }
    var uri = URI.create(url);
    String[] login = uri.getUserInfo().split(":", 2);
    var config = new Config().setUsername(login[0]).setPassword(login[1]);
    // On few processors, the first calls take seconds, and a repeated unlock would fail.
    config.setSslTrustManagerFactory(Locks.trust(caFile)).useSingleServer().setTimeout(30_000)
        .setRetryDelay(new ConstantDelay(Duration.ofSeconds(30)))
        .setAddress("rediss://" + uri.getHost() + ":" + uri.getPort());
    var client = Redisson.create(config);
    return name -> {
      var lock = client.getLock(name);
      lock.lock();
      lock.unlock();
    };
  }

  public static void main(String[] arguments) throws Exception {
    Cycle cycle = connect(arguments[0], arguments[2], arguments[3]);
    var count = new LongAdder();
    for (int i = 0; i < Integer.parseInt(arguments[1]); i++) {
      String name = ProcessHandle.current().pid() + ":" + i;
      new Thread(() -> {
        try {
          for (; ; count.increment()) {
            cycle.run(name);
          }
        } catch (InterruptedException | RuntimeException error) {
          error.printStackTrace();
          System.exit(1);
        }
      }).start();
    }
    var input = new BufferedReader(new InputStreamReader(System.in));
    while (input.readLine() != null) {
      System.out.println(count.sum());
    }
    System.exit(0);
  }
}
