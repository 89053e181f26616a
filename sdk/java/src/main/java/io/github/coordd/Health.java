package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * Runs a health check until its thread is interrupted. It reports each change: a reason, or "" for
 * health.
 */
final class Health implements Runnable {
  /** {@code reasonMs} is the shortest time between two reasons, because each costs a write. */
  record Times(long pauseMs, long timeoutMs, long reasonMs) {
    static final Times DEFAULT = new Times(2000, 5000, 10_000);
  }

  private static final int MAX_ABANDONED = 3;
  private static final int MAX_REASON_BYTES = 256;
  private static final long START_MS = 200;

  private final Callable<Boolean> check;
  private final Consumer<String> onChange;
  private final Clock clock;
  private final Times times;

  /** The threads that are inside the check. Between two calls, these are the abandoned ones. */
  private final Set<Thread> calls = ConcurrentHashMap.newKeySet();

  Health(Callable<Boolean> check, Consumer<String> onChange, Clock clock, Times times) {
    this.check = check;
    this.onChange = onChange;
    this.clock = clock;
    this.times = times;
  }

  boolean runsOn(Thread thread) {
    return calls.contains(thread);
  }

  @Override
  public void run() {
    String reported = null;
    long reportedAt = 0;
    try {
      while (true) {
        String result = calls.size() < MAX_ABANDONED
            ? call() : MAX_ABANDONED + " calls of the health check have not ended";
        if (reported == null || reported.isEmpty() != result.isEmpty()
            || !reported.equals(result) && clock.now() - reportedAt >= times.reasonMs) {
          reported = result;
          reportedAt = clock.now();
          onChange.accept(result);
        }
        Thread.sleep(times.pauseMs);
      }
    } catch (InterruptedException _) {
      // The worker has ended.
    }
  }

  private String call() throws InterruptedException {
    var begun = new CountDownLatch(1);
    var result = new FutureTask<>(() -> {
      begun.countDown();
      calls.add(Thread.currentThread());
      try {
        return check.call();
      } finally {
        calls.remove(Thread.currentThread());
      }
    });
    try {
      // An interrupt ends a read from a socket only on a virtual thread, but that gets no turn
      // while other virtual threads compute. The task runs on the thread that reaches it first.
      Threads.startVirtual("coordd-health-check", result);
      if (!begun.await(START_MS, TimeUnit.MILLISECONDS)) {
        Threads.startPlatform("coordd-health-check", result);
      }
      return Boolean.TRUE.equals(result.get(times.timeoutMs, TimeUnit.MILLISECONDS))
          ? "" : "the health check has returned false";
    } catch (ExecutionException e) {
      var bytes = ByteBuffer.allocate(MAX_REASON_BYTES); // The encoder splits no character.
      var reason = CharBuffer.wrap("the health check has failed: " + e.getCause());
      UTF_8.newEncoder().encode(reason, bytes, true);
      return UTF_8.decode(bytes.flip()).toString();
    } catch (TimeoutException _) {
      return "the health check has no result after " + times.timeoutMs / 1000 + " s";
    } finally {
      result.cancel(true);
    }
  }
}
