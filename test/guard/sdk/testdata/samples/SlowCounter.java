import java.net.URI;
import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** The sample Counter with a slow route that has nothing to do with its pool. */
@RestController
final class SlowCounter {
  @GetMapping("/slow")
  void slow() throws InterruptedException {
    System.out.println("slow request");
    Thread.sleep(Duration.ofSeconds(20));
  }

  public static void main(String[] args) {
    URI own = URI.create("http://" + args[0]);
    new SpringApplication(Counter.class, SlowCounter.class).run("--counter.address=" + args[0],
        "--server.address=" + own.getHost(), "--server.port=" + own.getPort());
  }
}
