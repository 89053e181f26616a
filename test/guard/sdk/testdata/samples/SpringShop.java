import io.github.coordd.Locker;
import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** A web service with the beans of SpringReport. A request takes two locks, one after the other. */
@RestController
@EnableAutoConfiguration
@Import(SpringReport.class)
final class SpringShop {
  private final Locker locker;

  SpringShop(Locker locker) {
    this.locker = locker;
  }

  @PostMapping("/")
  String order(@RequestParam("key") String key) throws InterruptedException {
    locker.lock("shop:gate", Duration.ofMinutes(3)).close();
    return locker.withLock("shop:" + key, Duration.ZERO, _ -> "ordered");
  }

  public static void main(String[] args) {
    var context = SpringApplication.run(SpringShop.class, "--server.address=" + args[0],
        "--server.port=" + args[1], "--spring.lifecycle.timeout-per-shutdown-phase=3m");
    context.pause(); // as between two test classes
    context.restart();
    System.out.println("serving");
  }
}
