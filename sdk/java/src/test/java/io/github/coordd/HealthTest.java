package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class HealthTest {
  private final BlockingQueue<String> changes = new LinkedBlockingQueue<>();
  private final AtomicInteger calls = new AtomicInteger();
  private final AtomicLong now = new AtomicLong();
  private Thread checks;

  @AfterEach
  void stop() {
    checks.interrupt();
  }

  private void start(long timeoutMs, Callable<Boolean> check) {
    var times = new Health.Times(1, timeoutMs, Health.Times.DEFAULT.reasonMs());
    var clock = new Clock(now::get, now::get, false);
    checks = Thread.ofPlatform().daemon().start(new Health(check, changes::add, clock, times));
  }

  private void awaitCalls(int more) throws InterruptedException {
    for (int end = calls.get() + more; calls.get() < end; ) {
      Thread.sleep(1);
    }
  }

  @Test
  void reasonFitsIntoReport() throws Exception {
    start(60_000, () -> {
      throw new IllegalStateException("😀".repeat(100));
    });
    String reason = changes.take();
    int bytes = reason.getBytes(UTF_8).length;
    assertTrue(reason.endsWith("😀") && bytes > 252 && bytes <= 256, reason);
  }

  @Test
  void changedReasonIsReportedOnceInTenSeconds() throws Exception {
    start(60_000, () -> {
      throw new IllegalStateException("call " + calls.incrementAndGet());
    });
    assertTrue(changes.take().endsWith("call 1"));
    now.set(9_999);
    awaitCalls(3);
    assertNull(changes.poll());
    now.set(10_000);
    assertFalse(changes.take().endsWith("call 1"));
    awaitCalls(3);
    assertNull(changes.poll());
  }

  @Test
  void checksThatHangOnSocketsAreEnded() throws Exception {
    try (var silent = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
      start(200, () -> {
        try (var socket = new Socket(silent.getInetAddress(), silent.getLocalPort())) {
          return calls.incrementAndGet() > 3 || socket.getInputStream().read() >= 0;
        }
      });
      assertTrue(changes.take().contains("no result"));
      assertEquals("", changes.take());
    }
  }

  @Test
  void checksThatIgnoreTheInterruptAreAbandonedUpToThree() throws Exception {
    var mayEnd = new Semaphore(0);
    start(200, () -> {
      if (calls.incrementAndGet() <= 3) {
        mayEnd.acquireUninterruptibly();
      }
      return true;
    });
    assertTrue(changes.take().contains("no result"));
    now.set(10_000);
    assertEquals("3 calls of the health check have not ended", changes.take());
    assertEquals(3, calls.get());
    mayEnd.release();
    assertEquals("", changes.take());
    mayEnd.release(2);
  }
}
