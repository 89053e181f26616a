package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/** Runs a health check until its thread is interrupted. It reports a reason, or "" for health. */
record Health(Callable<Boolean> check, Consumer<String> onResult) implements Runnable {
  private static final long PAUSE_MS = 2000;
  private static final long TIMEOUT_MS = 5000;
  private static final int MAX_REASON_BYTES = 256;

  @Override
  public void run() {
    try {
      while (true) {
        var result = new FutureTask<>(check);
        Thread thread = Thread.ofVirtual().name("coordd-health").start(result);
        onResult.accept(await(result));
        thread.join();
        Thread.sleep(PAUSE_MS);
      }
    } catch (InterruptedException _) {
      // The worker has ended.
    }
  }

  private static String await(FutureTask<Boolean> result) throws InterruptedException {
    try {
      return Boolean.TRUE.equals(result.get(TIMEOUT_MS, TimeUnit.MILLISECONDS))
          ? "" : "the health check has returned false";
    } catch (ExecutionException e) {
      var bytes = ByteBuffer.allocate(MAX_REASON_BYTES); // The encoder splits no character.
      var reason = CharBuffer.wrap("the health check has failed: " + e.getCause());
      UTF_8.newEncoder().encode(reason, bytes, true);
      return UTF_8.decode(bytes.flip()).toString();
    } catch (TimeoutException _) {
      return "the health check has no result after 5 s";
    } finally {
      result.cancel(true);
    }
  }
}
