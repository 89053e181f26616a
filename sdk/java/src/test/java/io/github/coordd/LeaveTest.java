package io.github.coordd;

import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A wait for the caller's own work would last 25 s, and so exceed the timeout. */
@Timeout(20)
class LeaveTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final WorkerOptions OPTIONS = WorkerOptions.of("w");

  private final FakeLocker locker = new FakeLocker();
  private final Pool pool = locker.pool("p", 1);
  private final BlockingQueue<Partition> started = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> mayReturn = new CompletableFuture<>();

  @AfterEach
  void close() {
    mayReturn.complete(null);
    locker.close();
  }

  private Future<Void> run(WorkerOptions options, Partition.Work work) {
    locker.assign("p", 0);
    return FakeNode.background(() -> {
      pool.run(options, work);
      return null;
    });
  }

  private void stay(Partition part) throws InterruptedException {
    started.add(part);
    part.waitMoving(MINUTE);
  }

  private void hang(Partition part) {
    started.add(part);
    mayReturn.join();
  }

  @Test
  void leaveEndsOnlyTheWorker() throws Exception {
    assertTrue(pool.leave(ZERO));
    for (int i = 0; i < 2; i++) {
      assertFalse(pool.hasStarted());
      final var result = run(OPTIONS, this::stay);
      started.take();
      assertTrue(pool.hasStarted());
      assertTrue(pool.leave());
      assertNull(result.get());
      assertEquals("", pool.owner("k").worker());
      assertTrue(assertThrows(NotOwnerException.class, () -> pool.serve("k")).route().isPresent());
      locker.lock("a", ZERO).close();
    }
    assertThrows(IllegalArgumentException.class, () -> pool.leave(Duration.ofMillis(-1)));
  }

  @Test
  void closeWaitsForTheHandOverEvenAfterAnInterrupt() throws Exception {
    run(OPTIONS, part -> {
      stay(part);
      Thread.sleep(Waits.RELEASE_MS + 200);
      mayReturn.complete(null);
    });
    started.take();
    Thread.currentThread().interrupt();
    locker.close();
    assertTrue(Thread.interrupted());
    assertTrue(mayReturn.isDone());
  }

  @Test
  void closeDoesNotWaitAgainAfterTimeout() throws Exception {
    final var result = run(OPTIONS, this::hang);
    started.take();
    assertFalse(pool.leave(Duration.ofMillis(50)));
    assertFalse(pool.hasStarted());
    locker.close();
    mayReturn.complete(null);
    assertTrue(pool.leave());
    result.get();
  }

  @ParameterizedTest
  @ValueSource(strings = {"function", "load", "save", "health", "block"})
  void callFromTheWorkDoesNotWaitForItself(String place) throws Exception {
    var hasLeft = new CompletableFuture<Boolean>();
    Callable<Boolean> stop = () -> {
      boolean result = pool.leave();
      locker.close();
      return hasLeft.complete(result);
    };
    WorkerOptions options = switch (place) {
      case "load" -> OPTIONS.withLoad(_ -> stop.call());
      case "save" -> OPTIONS.withSave(_ -> stop.call());
      case "health" -> OPTIONS.withHealthy(() -> started.take() != null && stop.call());
      default -> OPTIONS;
    };
    final var result = run(options, switch (place) {
      case "function" -> _ -> stop.call();
      case "health" -> this::hang;
      default -> this::stay;
    });
    if (place.equals("block")) {
      try (var _ = pool.serve("k")) {
        stop.call();
      }
    } else if (place.equals("save")) {
      started.take();
      locker.revoke("p", 0);
    }
    assertFalse(hasLeft.get());
    mayReturn.complete(null);
    result.get();
  }

  @Test
  void threadWhoseBlockWasClosedElsewhereWaits() throws Exception {
    run(OPTIONS, this::stay);
    CompletableFuture.runAsync(pool.serve("k")::close).join();
    assertTrue(pool.leave());
  }

  /** The JDK's logging is reset by a shutdown hook of its own. */
  @Test
  void handOverInShutdownHookIsLogged() throws Exception {
    Process process = start(Exiting.class);
    String errors = process.errorReader().readAllAsString();
    assertEquals("", process.inputReader().readAllAsString());
    for (String text : List.of("has joined", "starts to leave", "the save fails", "has left")) {
      assertTrue(errors.contains(text), errors);
    }
  }

  @Test
  void shutdownHookWaitsForAllWorkButThatWhichExits() throws Exception {
    Process process = start(ExitingInWork.class);
    assertEquals(3, process.waitFor());
    assertEquals("stopped", process.inputReader().readLine());
  }

  private static Process start(Class<?> program) throws IOException {
    return new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
        "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), program.getName())
        .start();
  }

  static final class ExitingInWork {
    static void main() throws InterruptedException {
      var locker = new FakeLocker();
      locker.assign("p", 0);
      locker.assign("p", 1);
      Runtime.getRuntime().addShutdownHook(new Thread(locker::close));
      var otherHasBegun = new CompletableFuture<Void>();
      locker.pool("p", 2).run(WorkerOptions.of("w"), part -> {
        if (part.number() == 0) {
          otherHasBegun.join();
          System.exit(3);
        }
        otherHasBegun.complete(null);
        part.waitMoving(Duration.ofMinutes(1));
        Thread.sleep(600);
        System.out.println("stopped");
      });
    }
  }

  static final class Exiting {
    static void main() throws InterruptedException {
      var locker = new FakeLocker();
      locker.assign("p", 0);
      Pool pool = locker.pool("p", 1);
      FakeNode.background(() -> {
        pool.run(WorkerOptions.of("w").withSave(_ -> {
          Thread.sleep(200);
          throw new IllegalStateException("the save fails");
        }));
        return null;
      });
      pool.serve("k").close();
      locker.engine.log.flush();
      Runtime.getRuntime().addShutdownHook(new Thread(locker::close));
    }
  }
}
