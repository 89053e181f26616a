package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The conformance suite has the cases that all packages share. These are Java's own. */
@Timeout(60)
class PoolTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final WorkerOptions OPTIONS = WorkerOptions.of("w").withAddress("w:80");

  private final FakeLocker locker = new FakeLocker();
  private final Pool pool = locker.pool("p", 1);
  private final BlockingQueue<Partition> started = new LinkedBlockingQueue<>();

  @AfterEach
  void close() {
    locker.close();
  }

  private static Future<Void> run(Pool pool, WorkerOptions options, Partition.Work work) {
    return FakeNode.background(() -> {
      pool.run(options, work);
      return null;
    });
  }

  private void stay(Partition part) throws InterruptedException {
    started.add(part);
    part.waitMoving(MINUTE);
  }

  @Test
  void keyWithLoneSurrogateIsRefused() {
    Pool large = locker.pool("large", 65_536);
    String pair = Character.toString(0x1F600);
    assertEquals(large.partition(pair.getBytes(UTF_8)), large.partition(pair));
    for (String key : List.of("a" + pair.charAt(0), pair.charAt(1) + "a")) {
      assertThrows(IllegalArgumentException.class, () -> large.partition(key));
      assertThrows(IllegalArgumentException.class, () -> large.serve(key));
      assertThrows(IllegalArgumentException.class, () -> large.owner(key));
      assertThrows(IllegalArgumentException.class, () -> large.owner(key, null, ZERO));
    }
  }

  @Test
  void controlsHaveTakenEffectWhenTheyReturn() throws Exception {
    locker.assign("p", 0);
    run(pool, OPTIONS, started::add);
    long token = started.take().token();
    for (int i = 0; i < 100; i++) {
      Partition block = pool.serve("k");
      assertEquals(new Route(0, "w", "w:80", token, "1-0"), pool.owner("k"));
      locker.losePartition("p", 0);
      assertThrows(LockLostException.class, block::close);
      block.close();
      assertEquals("", assertThrows(NotOwnerException.class, () -> pool.serve("k"))
          .route().orElseThrow().worker());
      locker.assign("p", 0);
      token = started.take().token();
    }
    assertThrows(IllegalArgumentException.class, () -> locker.assign("p", 1));
    assertThrows(IllegalStateException.class, () -> locker.revoke("other", 0));
  }

  @Test
  void newTokenWaitsForTheWorkOfTheFormerOne() throws Exception {
    var mayReturn = new CompletableFuture<Void>();
    locker.assign("p", 0);
    run(pool, OPTIONS, part -> {
      started.add(part);
      part.close(); // It releases nothing.
      mayReturn.join();
    });
    final Partition first = started.take();
    locker.losePartition("p", 0);
    locker.assign("p", 0);
    assertThrows(NotOwnerException.class, () -> pool.serve("k"));
    assertTrue(started.isEmpty());
    mayReturn.complete(null);
    assertTrue(started.take().token() > first.token());
  }

  @Test
  void interruptHandsOverFirst() throws Exception {
    var result = new FutureTask<Void>(() -> {
      pool.run(OPTIONS, this::stay);
      return null;
    });
    locker.assign("p", 0);
    Thread caller = Thread.startVirtualThread(result);
    Partition part = started.take();
    try (Partition block = pool.serve("k")) {
      caller.interrupt();
      assertTrue(block.waitMoving(MINUTE));
      assertFalse(result.isDone());
      part.check();
    }
    var error = assertThrows(ExecutionException.class, result::get);
    assertInstanceOf(InterruptedException.class, error.getCause());
    assertThrows(LockLostException.class, part::check);
    run(pool, OPTIONS, this::stay);
    assertFalse(started.take().waitMoving(ZERO));
  }

  @Test
  void errorOrInterruptOfTheWorkIsRepeated() throws Exception {
    var calls = new AtomicInteger();
    locker.assign("p", 0);
    run(pool, OPTIONS, part -> {
      if (calls.incrementAndGet() == 1) {
        Thread.currentThread().interrupt();
        throw new StackOverflowError();
      }
      stay(part);
    });
    assertFalse(started.take().waitMoving(ZERO));
  }

  @ParameterizedTest
  @CsvSource({"256, false", "257, true", "4096, true"})
  void eachPartitionHasItsThreadWithTheContextOfTheCaller(int count, boolean isVirtual)
      throws Exception {
    var tenant = new InheritableThreadLocal<String>();
    var loader = new ClassLoader() {};
    var threads = new LinkedBlockingQueue<List<Object>>();
    var checks = new LinkedBlockingQueue<String>();
    Pool large = locker.pool("large", count);
    var cluster = (FakeCluster) locker.engine.connector;
    for (int i = 0; i < count; i++) {
      int number = i;
      locker.engine.loop.post(() -> cluster.pool("large").assign(number));
    }
    final var result = FakeNode.background(() -> {
      Thread.currentThread().setContextClassLoader(loader);
      tenant.set("a");
      large.run(OPTIONS.withHealthy(() -> checks.add(tenant.get())), part -> {
        Thread own = Thread.currentThread();
        threads.add(List.of(own.isVirtual(), own.getContextClassLoader(), tenant.get()));
        part.waitMoving(MINUTE);
      });
      return null;
    });
    for (int i = 0; i < count; i++) {
      assertEquals(List.of(isVirtual, loader, "a"), threads.take());
    }
    assertEquals("a", checks.take());
    locker.close();
    result.get();
    assertSame(large, locker.pool("large", count));
  }

  @ParameterizedTest
  @CsvSource({"32, false", "1024, true"})
  void partitionsThatComputeTakeTurns(int size, boolean callsWaitMoving) throws Exception {
    final int count = 32;
    var began = new CountDownLatch(count);
    var checked = new CountDownLatch(1);
    var mayEnd = new AtomicBoolean();
    for (int i = 0; i < count; i++) {
      locker.assign("busy", i);
    }
    var options = OPTIONS.withHealthy(() -> {
      checked.countDown();
      return true;
    });
    run(locker.pool("busy", size), options, part -> {
      began.countDown();
      while (!mayEnd.get() && !(callsWaitMoving && part.waitMoving(ZERO))) {
        Thread.onSpinWait();
      }
      part.waitMoving(MINUTE);
    });
    try {
      began.await();
      checked.await();
    } finally {
      mayEnd.set(true);
    }
  }

  @Test
  void serveFollowsAssignEvenBeforeRunHasBegun() throws Exception {
    for (int i = 0; i < 20; i++) {
      locker.assign("p", 0);
      final var result = FakeNode.background(() -> {
        Thread.sleep(10);
        pool.run(OPTIONS);
        return null;
      });
      pool.serve("k").close();
      assertTrue(pool.leave());
      result.get();
    }
  }

  @Test
  void refusalExplainsThatNoWorkerRuns() throws Exception {
    assertTrue(refusal().contains("no call of run is active"), refusal());
    run(pool, OPTIONS, this::stay);
    while (!pool.hasStarted()) {
      Thread.sleep(5);
    }
    assertEquals("this process does not serve 'p/0'", refusal());
  }

  private String refusal() {
    return assertThrows(NotOwnerException.class, () -> pool.serve("k")).getMessage();
  }

  @Test
  void outageIsWaitedOut() throws Exception {
    locker.assign("p", 0);
    run(pool, OPTIONS.withTtl(Duration.ofSeconds(1)), this::stay);
    Partition first = started.take();
    locker.setAvailable(false);
    assertTrue(first.waitMoving(MINUTE));
    assertThrows(LockLostException.class, first::check);
    assertFalse(pool.hasStarted());
    locker.setAvailable(true);
    assertTrue(started.take().token() > first.token());
    assertTrue(pool.hasStarted());
  }

  @Test
  void refusalInOutageWaitsForNoTable() throws Exception {
    try (var node = new FakeNode();
        var real = Locker.builder().endpoints(node.address()).build()) {
      node.replies.put("SESSION.OPEN", () -> "-LOADING no leader\r\n");
      node.replies.put("POOL.WATCH", () -> "-LOADING no leader\r\n");
      run(real.pool("p", 1), OPTIONS, this::stay);
      node.await("SESSION.OPEN", 2);
      for (int i = 0; i < 50; i++) { // Waits would add up to more than the test's timeout.
        assertThrows(NotOwnerException.class, () -> real.pool("p", 1).serve("k"));
      }
    }
  }

  @Test
  void routersShareConnectionsWithinTheLimitOfTheNodes() throws Exception {
    List<Pipeline> used = new ArrayList<>();
    for (int i = 1; i <= 64; i++) {
      locker.pool("p" + i, 1).owner("k");
      used.add(
          CompletableFuture.supplyAsync(locker.engine::pipelineWithRoom, locker.engine.loop::post)
              .join());
    }
    assertEquals(62, used.lastIndexOf(locker.engine.opens));
    assertEquals("", pool.owner("k").worker());
  }
}
