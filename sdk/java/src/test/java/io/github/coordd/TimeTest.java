package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TimeTest {
  private long monotonic;
  private long offset = 1_000_000;
  private long pauseWhileReading;

  private Clock clock(boolean isWallClock) {
    return new Clock(() -> monotonic, () -> {
      long coarse = (monotonic + offset) / 10 * 10;
      monotonic += pauseWhileReading;
      return coarse;
    }, isWallClock);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void countsSuspensionsButNotTheTicksOfTheReference(boolean isWallClock) {
    Clock clock = clock(isWallClock);
    for (; monotonic < 10_000; monotonic += 7) {
      assertEquals(monotonic, clock.exactNow());
    }
    offset += 60_000;
    assertEquals(monotonic + 60_000, clock.exactNow(), Clock.RESOLUTION_MS);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void countsPauseDuringReadingOnce(boolean isWallClock) {
    Clock clock = clock(isWallClock);
    pauseWhileReading = 5000;
    assertEquals(5000, clock.exactNow());
    pauseWhileReading = 0;
    assertEquals(5000, clock.exactNow());
  }

  @Test
  void timersLearnOfSuspensionWithin100Milliseconds() {
    Clock clock = clock(false);
    offset += 60_000;
    monotonic = 100;
    assertEquals(60_100, clock.now());
  }

  @Test
  void wallClockThatWasSetBackHidesNoSuspension() {
    Clock clock = clock(true);
    offset -= 500_000;
    assertEquals(0, clock.exactNow());
    offset += 60_000;
    assertEquals(60_000, clock.exactNow());
  }

  @Test
  void readsUptimeAgainEvenOnAnInterruptedThread(@TempDir Path directory) throws Exception {
    Path uptime = Files.writeString(directory.resolve("uptime"), "100.25 7.00\n");
    Clock clock = Clock.system(uptime.toString());
    Files.writeString(uptime, "3700.25 7.00\n");
    Thread.currentThread().interrupt();
    long now = clock.exactNow();
    assertTrue(Thread.interrupted());
    assertEquals(3_600_000, now, 1000);
  }

  @Test
  void countsSuspensionWhileUptimeCannotBeOpened(@TempDir Path directory) throws Exception {
    Path uptime = Files.writeString(directory.resolve("uptime"), "100.25 7.00\n");
    Clock clock = Clock.system(uptime.toString());
    Path moved = Files.move(uptime, directory.resolve("moved"));
    for (int hours = 1; hours <= 2; hours++) {
      Files.writeString(moved, (100 + 3600 * hours) + ".25 7.00\n");
      assertEquals(3_600_000 * hours, clock.exactNow(), 1000);
    }
  }

  @Test
  void timeoutDoublesToEightSecondsAndHalvesEveryFive() {
    var timeouts = new Timeout(clock(false));
    timeouts.observe(400);
    for (int expected : new int[] {1000, 2000, 4000, 8000, 8000}) {
      assertEquals(expected, timeouts.currentMs());
      timeouts.observe(expected);
    }
    for (int expected : new int[] {4000, 2000, 1000, 1000}) {
      monotonic += 5000;
      timeouts.observe(3);
      assertEquals(expected, timeouts.currentMs());
    }
    timeouts.observe(600);
    assertEquals(1200, timeouts.currentMs());
  }

  @ParameterizedTest
  @CsvSource({"0, 50", "1, 100", "4, 800", "5, 1000", "64, 1000"})
  void retriesBackOffWithJitter(int retry, long longest) {
    var pauses =
        LongStream.generate(() -> Timeout.pauseAfter(retry + 1)).limit(1000).summaryStatistics();
    assertTrue(longest / 2 <= pauses.getMin() && pauses.getMin() < pauses.getMax()
        && pauses.getMax() <= longest, pauses.toString());
  }

  @Test
  void durationsAreRoundedUpAndBounded() {
    assertEquals(1, Clock.toMillis("wait", Duration.ofNanos(1)));
    assertTrue(Clock.toMillis("wait", ChronoUnit.FOREVER.getDuration()) > 10_000 * Clock.DAY_MS);
    LockOptions options = LockOptions.defaults();
    assertEquals(500, options.withTtl(Duration.ofMillis(500)).ttlMs);
    assertEquals(Clock.DAY_MS, options.withAtLeast(Duration.ofDays(1)).atLeastMs);
    assertThrows(IllegalArgumentException.class, () -> options.withTtl(Duration.ofMillis(499)));
    assertThrows(IllegalArgumentException.class,
        () -> options.withTtl(Duration.ofDays(1).plusMillis(1)));
    assertThrows(IllegalArgumentException.class, () -> options.withAtLeast(Duration.ofNanos(-1)));
  }
}
