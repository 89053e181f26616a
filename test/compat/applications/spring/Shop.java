import java.io.FileOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;
import org.redisson.config.Config;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;

/** A Spring application whose scheduled tasks use Redisson. See ../doc.go for its events. */
@Configuration
@EnableScheduling
public class Shop implements SchedulingConfigurer {
  private static String address;
  private static String instance;
  private static FileOutputStream history;
  private static long ttlMillis;

  public static void main(String[] args) throws IOException {
    address = args[0];
    instance = args[1];
    history = new FileOutputStream(args[2], true);
    ttlMillis = Long.parseLong(args[3]);
    new AnnotationConfigApplicationContext(Shop.class);
  }

  @Bean
  RedissonClient redisson() {
    Config config = new Config().setLockWatchdogTimeout(ttlMillis);
    config.useSingleServer().setAddress("redis://" + address);
    return Redisson.create(config);
  }

  @Bean
  ThreadPoolTaskScheduler taskScheduler() {
    var scheduler = new ThreadPoolTaskScheduler();
    scheduler.setPoolSize(24);
    return scheduler;
  }

  @Scheduled(fixedDelay = 200)
  void cache() throws IOException {
    var pages = redisson().<String, String>getMapCache("pages");
    pages.put("last", instance, 1, TimeUnit.MINUTES);
    if (pages.get("last") != null) {
      record("cached", "page");
    }
  }

  @Override
  public void configureTasks(ScheduledTaskRegistrar tasks) {
    for (String group : List.of("moved", "added", "outside")) {
      repeat(tasks, () -> contend(redisson().getLock(group + ":order")));
      // The watchdog renews the locks of all groups in one script, and the read locks in another.
      repeat(tasks, () -> hold(redisson().getLock(group + ":leader")));
      repeat(tasks, () -> hold(redisson().getLock(group + ":own-" + instance)));
      var catalog = redisson().getReadWriteLock(group + ":catalog-" + instance);
      repeat(tasks, () -> hold(catalog.readLock()));
      // One of these two tasks waits. Redisson 4 renews the waiters of all groups in one script.
      var fair = redisson().getFairLock(group + ":queue-" + instance);
      repeat(tasks, () -> occupy(fair));
      repeat(tasks, () -> occupy(fair));
    }
  }

  private interface Step {
    void run() throws IOException, InterruptedException;
  }

  private static void repeat(ScheduledTaskRegistrar tasks, Step step) {
    tasks.addFixedDelayTask(() -> {
      try {
        step.run();
      } catch (IOException | InterruptedException | RuntimeException e) {
        System.err.println(e);
      }
    }, Duration.ofMillis(200));
  }

  private static void contend(RLock lock) throws IOException, InterruptedException {
    if (lock.tryLock(ttlMillis, ttlMillis, TimeUnit.MILLISECONDS)) {
      record("enter", lock.getName());
      Thread.sleep(200);
      record("exit", lock.getName());
      lock.unlock();
    }
  }

  private static void hold(RLock lock) throws IOException, InterruptedException {
    if (!lock.tryLock()) {
      return;
    }
    record("acquired", lock.getName());
    for (; ; Thread.sleep(1000)) {
      try {
        if (!lock.isHeldByCurrentThread()) {
          record("lost", lock.getName());
          return;
        }
        record("held", lock.getName());
      } catch (RedisException e) {
        System.err.println(e);
      }
    }
  }

  private static void occupy(RLock lock) throws InterruptedException {
    lock.lock();
    Thread.sleep(Long.MAX_VALUE);
  }

  private static void record(String event, String subject) throws IOException {
    history.write(String.format("spring %s %s %s\n", instance, event, subject).getBytes());
  }
}
