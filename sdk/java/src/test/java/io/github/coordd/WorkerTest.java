package io.github.coordd;

import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A worker of 20 partitions, with a scripted node and a clock that only the test moves. */
@Timeout(60)
class WorkerTest {
  private static final int PARTITIONS = 20;

  private final Logger logger = Logger.getLogger("coordd");
  private final List<String> messages = new CopyOnWriteArrayList<>();
  private final AtomicLong now = new AtomicLong(1);
  private final BlockingQueue<Partition> started = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> mayReturn = new CompletableFuture<>();
  private FakeNode node;
  private Locker locker;
  private Pool pool;

  /** It is null for a cluster that does not send the field. */
  private volatile Long warmUpMs;

  @BeforeEach
  void connect() throws Exception {
    logger.setFilter(entry -> !messages.add(entry.getMessage()));
    node = new FakeNode();
    node.replies.put("POOL.JOIN", () -> joined(0));
    node.replies.put("POOL.SYNC", this::assignment);
    var clock = new Clock(now::get, now::get, false);
    locker = new Locker(FakeNode.engine(Map.of("endpoints", node.address()), clock));
    pool = locker.pool("scripted", PARTITIONS);
  }

  @AfterEach
  void close() throws Exception {
    logger.setFilter(null);
    mayReturn.complete(null);
    node.replies.put("POOL.SYNC", () -> FakeNode.map("incarnation", "1-0", "state", "left"));
    locker.close();
    node.close();
  }

  private static String joined(long startMs) {
    return FakeNode.map("incarnation", "1-0", "partitions", PARTITIONS, "start_ms", startMs);
  }

  /** A leaving worker must release only the partition 0. */
  private String assignment() {
    boolean isLeaving = node.requests.stream().anyMatch(request -> request.contains("LEAVING"));
    var reply = new StringBuilder(warmUpMs == null ? "%4\r\n" : "%5\r\n+warmup_ms\r\n:");
    reply.append(warmUpMs == null ? "" : warmUpMs + "\r\n").append("+incarnation\r\n+1-0\r\n")
        .append("+state\r\n+").append(isLeaving ? "leaving" : "active")
        .append("\r\n+draining\r\n").append(isLeaving ? "*1\r\n:0\r\n" : "*0\r\n")
        .append("+owned\r\n*").append(2 * PARTITIONS).append("\r\n");
    for (int i = 0; i < PARTITIONS; i++) {
      reply.append(":").append(i).append("\r\n:7\r\n");
    }
    return reply.toString();
  }

  private void run() {
    FakeNode.background(() -> {
      pool.run(WorkerOptions.of("w"), part -> {
        started.add(part);
        mayReturn.join();
      });
      return null;
    });
  }

  /** Returns the partitions by their numbers, once the leave has been answered. */
  private Partition[] runAndLeave() throws InterruptedException {
    run();
    var parts = new Partition[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
      Partition part = started.take();
      parts[part.number()] = part;
    }
    assertFalse(pool.leave(ZERO));
    while (!parts[0].waitMoving(ZERO)) {
      Thread.sleep(5);
    }
    return parts;
  }

  /** Waits for the timers that become due, and for their messages. */
  private void pass(long ms) {
    CompletableFuture.runAsync(() -> now.addAndGet(ms), locker.engine.loop::post).join();
    for (int turn = 0; turn < 3; turn++) {
      CompletableFuture.runAsync(() -> {}, locker.engine.loop::post).join();
    }
    locker.engine.log.flush();
  }

  private String awaitMessage(String text) throws InterruptedException {
    while (messagesWith(text).isEmpty()) {
      Thread.sleep(5);
    }
    return messagesWith(text).getFirst();
  }

  private List<String> messagesWith(String text) {
    return messages.stream().filter(one -> one.contains("scripted") && one.contains(text)).toList();
  }

  @ParameterizedTest
  @CsvSource({"0, true", "1, false", ", false"})
  void withoutWarmUpAllPartitionsMoveAfterTwoSeconds(Long warmUp, boolean move) throws Exception {
    warmUpMs = warmUp;
    Partition last = runAndLeave()[PARTITIONS - 1];
    pass(1999);
    assertFalse(last.waitMoving(ZERO));
    pass(1);
    assertEquals(move, last.waitMoving(ZERO));
    last.check();
    assertTrue(node.requests.stream().noneMatch(request -> request.contains("RELEASED")));
  }

  @Test
  void partitionsThatAreStillAwaitedAreLoggedAfterTenSeconds() throws Exception {
    warmUpMs = 0L;
    runAndLeave();
    pass(2000);
    pass(7999);
    assertEquals(List.of(), messagesWith("still waits"));
    pass(1);
    String message = awaitMessage("still waits");
    assertTrue(message.contains(": 0, 1, 2,") && message.endsWith(" 15 and 4 more"), message);
    pass(1999);
    assertEquals(1, messagesWith("still waits").size());
  }

  @Test
  void workerWhoseLeaveIsRefusedForTenSecondsEndsAfterItsWork() throws Exception {
    FakeNode.background(() -> {
      pool.run(WorkerOptions.of("w").withTtl(Duration.ofHours(1)), part -> {
        started.add(part);
        mayReturn.join();
      });
      return null;
    });
    final Partition part = started.take();
    node.replies.put("POOL.SYNC", () -> "-NOPERM no\r\n");
    assertFalse(pool.leave(ZERO));
    awaitMessage("repeats POOL.SYNC");
    pass(9999);
    assertFalse(part.waitMoving(ZERO));
    while (!part.waitMoving(ZERO)) {
      pass(1000);
      Thread.sleep(5);
    }
    part.check();
    assertTrue(node.requests.stream().noneMatch(request -> request.contains("SESSION.CLOSE")));
    mayReturn.complete(null);
    assertTrue(pool.leave());
  }

  @Test
  void functionThatReturnsDuringLeaveIsNotLogged() throws Exception {
    runAndLeave();
    mayReturn.complete(null);
    while (!pool.run.worker.get(PARTITIONS - 1).threads.isEmpty()) {
      Thread.sleep(5);
    }
    assertEquals(List.of(), messagesWith("returned early"));
  }

  @Test
  void waitForShareIsLoggedOnce() throws Exception {
    node.replies.put("POOL.SYNC", () -> FakeNode.map("incarnation", "1-0", "wait_ms", 2001));
    run();
    awaitMessage("must wait 3 s");
    pass(5000);
    node.await("POOL.SYNC", 2);
    pass(0);
    assertEquals(1, messagesWith("must wait").size());
  }

  @Test
  void workerHasStartedOnlyAfterItsReport() throws Exception {
    node.replies.put("POOL.JOIN", () -> joined(3000));
    run();
    started.take();
    assertFalse(pool.hasStarted());
    pass(3000);
    while (!pool.hasStarted()) {
      Thread.sleep(5);
    }
    assertTrue(node.requests.stream().anyMatch(request -> request.contains("STARTED")));
  }

  @Test
  void lateRenewalEndsTheStartAndNamesBusyPartitions() throws Exception {
    run();
    started.take();
    assertTrue(pool.hasStarted());
    now.addAndGet(30_000);
    assertFalse(pool.hasStarted());
    awaitMessage("busy partitions");
  }

  @Test
  void idInUseIsExplained() throws Exception {
    node.replies.put("POOL.JOIN", () -> "-WORKERBUSY take it over\r\n");
    node.replies.put("POOL.WATCH", () -> "%5\r\n+incarnation\r\n+1-0\r\n+partitions\r\n:20\r\n"
        + "+version\r\n:1\r\n+workers\r\n*3\r\n+w\r\n+\r\n+\r\n"
        + "+changes\r\n*4\r\n:" + pool.partition("k") + "\r\n+w\r\n:7\r\n:1\r\n");
    run();
    awaitMessage(NotOwnerException.ONE_PROCESS);
    String refusal = assertThrows(NotOwnerException.class, () -> pool.serve("k")).getMessage();
    assertTrue(refusal.contains("this worker's own ID"), refusal);
    assertTrue(pool.leave());
  }
}
