package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class LockerTest {
  private static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();

  private final AtomicLong suspendedMs = new AtomicLong();
  private FakeNode node;
  private Engine engine;
  private Nodes nodes;

  @BeforeEach
  void startNode() throws IOException {
    node = new FakeNode();
    use(node.address());
    nodes.replyTimeout.observe(8000); // so that a busy machine causes no repeated request
    nodes.handshakeTimeout.observe(8000);
  }

  @AfterEach
  void stopNode() throws IOException {
    node.close();
  }

  private void use(String endpoints) {
    var clock = new Clock(Clock.SYSTEM::now, () -> Clock.SYSTEM.now() + suspendedMs.get(), false);
    engine = FakeNode.engine(Map.of("endpoints", endpoints), clock);
    nodes = FakeNode.nodes(engine);
  }

  private Held lock(Duration wait) throws InterruptedException {
    return new Locker(engine).lock("a", wait);
  }

  @Test
  void cycleSendsThreeCommandsAndSecondCloseNone() throws Exception {
    Held held = lock(Duration.ZERO);
    assertEquals(Long.MAX_VALUE, held.token());
    held.close();
    held.close();
    assertThrows(LockLostException.class, held::check);
    assertEquals(List.of("CLIENT", "HELLO", "HELLO", "INFO", "INFO", "LOCK.ACQUIRE",
        "SESSION.CLOSE", "SESSION.OPEN"),
        node.requests.stream().map(request -> request.split(" ")[0]).sorted().toList());
  }

  @Test
  void badArgumentsSendNothing() throws Exception {
    Locker locker = Locker.builder().endpoints(node.address()).build();
    LockOptions plain = LockOptions.defaults();
    LockOptions shared = plain.withShared(true);
    LockOptions keep = plain.withKeep(Duration.ofMillis(500));
    LockOptions atLeast = plain.withAtLeast(Duration.ofMillis(501));
    List<String> many = IntStream.range(0, 1001).mapToObj(Integer::toString).toList();
    for (Executable call : List.<Executable>of(
        () -> locker.lock("", FOREVER), () -> locker.lock("é".repeat(2048) + "x", FOREVER),
        () -> locker.lock("a", Duration.ofNanos(-1)), () -> locker.permit("a", 0, FOREVER),
        () -> locker.permit("a", 65_536, FOREVER), () -> locker.permit("a", 1, FOREVER, shared),
        () -> locker.lockAll(List.of(), FOREVER), () -> locker.lockAll(many, FOREVER),
        () -> locker.lockAll(List.of("a", ""), FOREVER), () -> locker.holder(""),
        () -> locker.lockAll(List.of("a", "b"), FOREVER, shared),
        () -> locker.lock("a", FOREVER, keep), () -> locker.permit("a", 1, FOREVER, keep),
        () -> locker.lock("a", FOREVER, atLeast.withMaxHold(Duration.ofMillis(500))),
        () -> plain.withMaxHold(Duration.ofMillis(499)), () -> plain.withKeep(Duration.ZERO),
        () -> plain.withMeta("é".repeat(512) + "x"), () -> locker.once("", 1, held -> {}),
        () -> plain.withWeight(0), () -> locker.permit("a", 2, FOREVER, plain.withWeight(3)),
        () -> locker.lock("a", FOREVER, plain.withWeight(1)),
        () -> locker.once("a", 1, FOREVER, plain.withWeight(1), held -> {}),
        () -> locker.once("a", "", held -> {}), () -> locker.once("a", "1#once:2", held -> {}),
        () -> locker.once("a".repeat(4090), 1, held -> {}),
        () -> locker.once("a", 1, FOREVER, shared, held -> {}),
        () -> locker.once("a", 1, FOREVER, atLeast, held -> {}))) {
      assertThrows(IllegalArgumentException.class, call);
    }
    assertEquals(List.of(), node.connections);
    locker.lock("é".repeat(2048), FOREVER).close();
  }

  @Test
  void deadlineCountsFromTheSendingOfTheOpen() throws Exception {
    node.replies.put("SESSION.OPEN", () -> {
      suspendedMs.addAndGet(4000);
      return FakeNode.SESSION;
    });
    try (Held held = lock(FOREVER)) {
      assertThrows(LockLostException.class, () -> held.check(Duration.ofMillis(20_526)));
      held.check(Duration.ofSeconds(15));
    }
  }

  @Test
  void suspensionEndsTheHoldButDoesNotCloseIt() throws Exception {
    var error = assertThrows(IOException.class, () -> {
      try (Held held = lock(FOREVER)) {
        suspendedMs.addAndGet(24_526);
        assertThrows(LockLostException.class, held::check);
        assertEquals(0, node.count("SESSION.CLOSE"));
        throw new IOException("the work failed");
      }
    });
    assertInstanceOf(LockLostException.class, error.getSuppressed()[0]);
    assertEquals(1, node.count("SESSION.CLOSE"));
    assertEquals(0, node.count("SESSION.RENEW"));
  }

  @Test
  void renewalThatIsAnsweredAfterTheDeadlineDoesNotReviveTheHold() throws Exception {
    node.replies.put("SESSION.RENEW", () -> {
      suspendedMs.addAndGet(10_000);
      return FakeNode.SESSION;
    });
    final Held held = lock(FOREVER);
    suspendedMs.addAndGet(15_000);
    node.await("SESSION.RENEW", 1);
    lock(FOREVER).close(); // Its close follows the renewal on one connection.
    assertThrows(LockLostException.class, held::close);
  }

  @Test
  void oldGrantIsEnteredOnlyAfterRenewal() throws Exception {
    node.replies.put("LOCK.ACQUIRE", () -> {
      suspendedMs.addAndGet(20_000);
      return FakeNode.GRANT;
    });
    try (Held held = lock(FOREVER)) {
      assertEquals(1, node.count("SESSION.RENEW"));
      held.check(Duration.ofSeconds(10));
    }
  }

  @Test
  void grantThatIsNeverSafeIsGivenBack() {
    for (String command : List.of("SESSION.OPEN", "SESSION.RENEW")) {
      node.replies.put(command, () -> {
        suspendedMs.addAndGet(20_000);
        return FakeNode.SESSION;
      });
    }
    assertThrows(UnavailableException.class, () -> lock(FOREVER));
  }

  @ParameterizedTest
  @ValueSource(strings = {"SESSION.OPEN", "LOCK.ACQUIRE", "LOCK.AWAIT"})
  void unexpectedReplyFailsOnlyItsAcquire(String command) throws Exception {
    node.replies.put("LOCK.ACQUIRE", () -> FakeNode.QUEUED);
    node.replies.put(command, () -> "+OK\r\n");
    var error = assertThrows(MisconfiguredException.class, () -> lock(Duration.ofSeconds(10)));
    assertTrue(error.getMessage().contains("unexpected"), error.getMessage());
    node.replies.put(command, () -> FakeNode.SESSION);
    node.replies.put("LOCK.ACQUIRE", () -> FakeNode.GRANT);
    lock(FOREVER).close();
  }

  @Test
  void unexpectedReplyToRenewalIsRepeated() throws Exception {
    node.replies.put("SESSION.RENEW",
        () -> node.count("SESSION.RENEW") == 1 ? "+OK\r\n" : FakeNode.SESSION);
    try (Held held = lock(FOREVER)) {
      suspendedMs.addAndGet(10_000);
      node.await("SESSION.RENEW", 2);
      held.check();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"TIMEOUT", "CANCELLED", "NOTHELD", "NOSESSION"})
  void unlimitedWaitQueuesAgain(String code) throws Exception {
    node.replies.put("LOCK.AWAIT", () -> "-" + code + " the wait has ended\r\n");
    node.replies.put("LOCK.ACQUIRE",
        () -> node.count("LOCK.ACQUIRE") == 1 ? FakeNode.QUEUED : FakeNode.GRANT);
    lock(FOREVER).close();
    assertEquals(2, node.count("LOCK.ACQUIRE a SESSION 1-0 s OWNER hold WAIT 86400000 ASYNC"));
    assertEquals(code.equals("TIMEOUT") ? 1 : 2, node.count("SESSION.OPEN"));
    assertEquals(node.count("SESSION.OPEN"), node.count("SESSION.CLOSE"));
  }

  @Test
  void openThatIsAnsweredAfterAnInterruptIsClosed() throws Exception {
    Thread caller = Thread.currentThread();
    var returned = new CountDownLatch(1);
    node.replies.put("SESSION.OPEN", () -> {
      caller.interrupt();
      returned.await();
      return FakeNode.SESSION;
    });
    assertThrows(InterruptedException.class, () -> lock(FOREVER));
    returned.countDown();
    node.await("SESSION.CLOSE", 1);
    assertEquals(0, node.count("LOCK.ACQUIRE"));
  }

  @Test
  void interruptedThreadReleasesButDoesNotAcquire() throws Exception {
    Held held = lock(FOREVER);
    Thread.currentThread().interrupt();
    held.close();
    assertEquals(1, node.count("SESSION.CLOSE"));
    assertThrows(InterruptedException.class, () -> lock(FOREVER));
    assertFalse(Thread.interrupted());
    assertEquals(1, node.count("SESSION.OPEN"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void waitAsksForItsPushAgainAfterReconnect(boolean isOverQuota) throws Exception {
    node.replies.put("LOCK.ACQUIRE", () -> isOverQuota && node.count("LOCK.ACQUIRE") > 1
        ? "-QUOTA too many waiters\r\n" : FakeNode.QUEUED);
    node.replies.put("LOCK.AWAIT", () -> FakeNode.QUEUED);
    final var wait = FakeNode.background(() -> lock(FOREVER));
    node.await("LOCK.AWAIT", 1);
    node.disconnect();
    node.await("LOCK.ACQUIRE", 2);
    node.await("LOCK.AWAIT", (int) node.count("LOCK.AWAIT") + 2);
    node.grant();
    wait.get().close();
    assertEquals(isOverQuota ? 1 : 0, node.count("LOCK.AWAIT a 2-0 ASYNC"));
    assertEquals(1, node.count("SESSION.OPEN"));
  }

  @Test
  void waiterThatLeavesSilentNodeKeepsItsPlace() throws Exception {
    use(node.address());
    node.replies.put("LOCK.ACQUIRE",
        () -> node.count("LOCK.ACQUIRE") == 1 ? FakeNode.QUEUED : FakeNode.GRANT);
    node.replies.put("LOCK.AWAIT", () -> "");
    lock(FOREVER).close();
    node.await("QUIT", 1);
    assertTrue(node.requests.contains("CLIENT CAPA WITHDRAW-WAITS"));
  }

  @Test
  void renewalsHaveConnectionBeforeAndDuringTheBlock() throws Exception {
    try (Held held = lock(FOREVER)) {
      assertEquals(2, node.count("INFO"));
      node.disconnect();
      node.await("INFO", 3);
      held.check();
      assertEquals(0, node.count("SESSION.RENEW"));
    }
  }

  @Test
  void lookupThatHangsDelaysNoKnownAddress() throws Exception {
    use("silent.test:P,a.test:P,b.test:P".replace("P", node.address().split(":")[1]));
    List<String> hosts = new CopyOnWriteArrayList<>();
    var ended = new CompletableFuture<Void>();
    nodes.resolver = host -> {
      hosts.add(host);
      if (host.equals("silent.test") || Collections.frequency(hosts, host) > 1) {
        ended.join();
      }
      return InetAddress.getAllByName("127.0.0.1");
    };
    try {
      lock(FOREVER).close();
      node.replies.put("LOCK.ACQUIRE",
          () -> node.count("LOCK.ACQUIRE") < 6 ? "-LOADING no leader\r\n" : FakeNode.GRANT);
      lock(FOREVER).close();
      assertEquals(5, hosts.size(), hosts.toString());
    } finally {
      ended.complete(null);
    }
  }

  @Test
  void newConnectionLooksUpOldNamesOfUnusedEndpoints() throws Exception {
    use(node.address() + ",spare.test:" + node.address().split(":")[1]);
    var lookups = new CountDownLatch(2);
    nodes.resolver = host -> {
      if (host.equals("spare.test")) {
        lookups.countDown();
      }
      return InetAddress.getAllByName("127.0.0.1");
    };
    lock(FOREVER).close();
    assertEquals(1, lookups.getCount());
    do { // The first lookup may not have ended yet.
      suspendedMs.addAndGet(11_000);
      engine.loop.post(() -> engine.opens.reset(new NodeError("the connection has broken")));
      lock(FOREVER).close();
    } while (!lookups.await(1, TimeUnit.SECONDS));
  }

  @Test
  void unexpectedErrorReachesTheCallerAndCostsNoLock() throws Exception {
    try (Held held = lock(FOREVER)) {
      var cause = new AbstractMethodError();
      node.replies.put("LOCK.ACQUIRE", () -> {
        engine.loop.post(() -> {
          throw cause;
        });
        return FakeNode.QUEUED;
      });
      var error = assertThrows(CoorddException.class, () -> lock(FOREVER));
      assertEquals(CoorddException.class, error.getClass());
      assertEquals(cause, error.getCause());
      suspendedMs.addAndGet(10_000);
      node.await("SESSION.RENEW", 1);
      held.check();
    }
  }

  @Test
  void failedRecoveryIsRepeated() throws Exception {
    node.replies.put("LOCK.AWAIT", () -> FakeNode.QUEUED);
    node.replies.put("LOCK.ACQUIRE", () -> {
      engine.loop.post(() -> {
        throw new IllegalStateException() {
          private static final long serialVersionUID = 1;

          @Override
          public String toString() {
            throw new OutOfMemoryError();
          }
        };
      });
      return FakeNode.QUEUED;
    });
    var error = assertThrows(CoorddException.class, () -> lock(FOREVER));
    assertInstanceOf(OutOfMemoryError.class, error.getCause());
    node.replies.put("LOCK.ACQUIRE", () -> FakeNode.GRANT);
    lock(FOREVER).close();
  }

  @Test
  void callersHaveDeadlinesWithoutTheEngine() throws Exception {
    final Held held = lock(FOREVER);
    var resumed = new CompletableFuture<Void>();
    engine.loop.post(resumed::join);
    final var read = FakeNode.background(
        () -> assertThrows(UnavailableException.class, () -> new Locker(engine).holder("a")));
    final var acquire = FakeNode.background(
        () -> assertThrows(UnavailableException.class, () -> lock(Duration.ZERO)));
    suspendedMs.addAndGet(24_000);
    assertTrue(held.waitLost(FOREVER));
    assertThrows(LockLostException.class, held::close);
    read.get();
    acquire.get();
    resumed.complete(null);
    lock(FOREVER).close();
    assertEquals(2, node.count("LOCK.ACQUIRE"));
  }

  @Test
  void burstOfWaitsOverfillsNoConnection() throws Exception {
    engine.maxSubscriptions = 4;
    var places = new AtomicLong();
    Map<Thread, Integer> waitsByConnection = new ConcurrentHashMap<>();
    node.replies.put("LOCK.AWAIT", () -> FakeNode.QUEUED);
    node.replies.put("LOCK.ACQUIRE", () -> {
      waitsByConnection.merge(Thread.currentThread(), 1, Integer::sum);
      return FakeNode.map("queued", 1, "waiter", places.incrementAndGet() + "-0");
    });
    Claim claim = Claim.lock(List.of("a"), FOREVER, LockOptions.defaults());
    var spares = new Spares(engine);
    engine.loop.post(
        () -> IntStream.range(0, 13).forEach(_ -> new Acquire(engine, spares, claim).start()));
    while (places.get() < 13) {
      Thread.sleep(10);
    }
    assertEquals(List.of(1, 4, 4, 4), waitsByConnection.values().stream().sorted().toList());
    engine.close();
  }

  @Test
  void maxHoldCountsFromTheOpenAndNotFromTheGrant() throws Exception {
    node.replies.put("LOCK.ACQUIRE", () -> {
      suspendedMs.addAndGet(2000);
      return FakeNode.map("token", 1, "until_ms", 23_000);
    });
    var options = LockOptions.defaults().withMaxHold(Duration.ofSeconds(20));
    Held held = new Locker(engine).lock("a", FOREVER, options);
    assertThrows(LockLostException.class, () -> held.check(Duration.ofMillis(15_980)));
    held.check(Duration.ofSeconds(10));
    suspendedMs.addAndGet(16_000);
    var loss = assertThrows(LockLostException.class, held::close);
    assertTrue(loss.getMessage().contains("max_hold"), loss.getMessage());
    assertEquals(1, node.count("LOCK.ACQUIRE a MAXHOLD 20000 SESSION"));
  }

  @Test
  void shortMaxHoldAfterWaitIsEnteredAfterAnEarlyRenewal() throws Exception {
    node.replies.put("SESSION.OPEN", () -> FakeNode.SESSION.replace("31000", "3601000"));
    node.replies.put("LOCK.ACQUIRE", () -> {
      suspendedMs.addAndGet(100_000);
      return FakeNode.map("token", 1, "until_ms", 121_000);
    });
    node.replies.put("SESSION.RENEW",
        () -> FakeNode.map("now_ms", 101_000, "deadline_ms", 3_701_000, "losses_total", 0));
    var options =
        LockOptions.defaults().withTtl(Duration.ofHours(1)).withMaxHold(Duration.ofSeconds(20));
    try (Held held = new Locker(engine).lock("a", FOREVER, options)) {
      assertEquals(1, node.count("SESSION.RENEW"));
      held.check(Duration.ofSeconds(10));
      assertThrows(LockLostException.class, () -> held.check(Duration.ofMillis(16_364)));
    }
  }

  @Test
  void waitDoesNotShortenMaxHold() throws Exception {
    node.replies.put("SESSION.OPEN", () -> FakeNode.SESSION.replace("31000", "3601000"));
    node.replies.put("LOCK.ACQUIRE", () -> FakeNode.QUEUED);
    node.replies.put("LOCK.AWAIT", () -> {
      suspendedMs.addAndGet(100_000);
      return FakeNode.map("token", 1, "until_ms", 161_000);
    });
    node.replies.put("SESSION.RENEW",
        () -> FakeNode.map("now_ms", 101_000, "deadline_ms", 3_701_000, "losses_total", 0));
    var options =
        LockOptions.defaults().withTtl(Duration.ofHours(1)).withMaxHold(Duration.ofMinutes(1));
    try (Held held = new Locker(engine).lock("a", FOREVER, options)) {
      node.replies.put("LOCK.ACQUIRE", () -> FakeNode.GRANT);
      lock(FOREVER).close(); // Its close follows the renewal on one connection.
      held.check(Duration.ofSeconds(35)); // The reply to the open allows only 31 s.
    }
  }

  @ParameterizedTest
  @CsvSource({"false, 10000, 0", "true, 10000, 0", "false, 15000, 1", "true, 15000, 1"})
  void grantWithMaxHoldRenewsOnceTheOpenIsQuarterOfItOld(boolean waits, long ageMs, int renewals)
      throws Exception {
    node.replies.put("SESSION.OPEN", () -> FakeNode.SESSION.replace("31000", "3601000"));
    node.replies.put("LOCK.ACQUIRE", () -> FakeNode.QUEUED);
    node.replies.put(waits ? "LOCK.AWAIT" : "LOCK.ACQUIRE", () -> {
      suspendedMs.addAndGet(ageMs);
      return FakeNode.map("token", 1, "until_ms", 61_000 + ageMs);
    });
    var options =
        LockOptions.defaults().withTtl(Duration.ofHours(1)).withMaxHold(Duration.ofMinutes(1));
    try (Held _ = new Locker(engine).lock("a", FOREVER, options)) {
      node.replies.put("LOCK.ACQUIRE", () -> FakeNode.GRANT);
      lock(FOREVER).close(); // Its close follows the renewal on one connection.
      assertEquals(renewals, node.count("SESSION.RENEW"));
    }
  }

  @Test
  void slowRenewalTakesBackNoTimeOfMaxHold() throws Exception {
    node.replies.put("LOCK.ACQUIRE", () -> FakeNode.map("token", 1, "until_ms", 30_000));
    node.replies.put("SESSION.RENEW",
        () -> FakeNode.map("now_ms", 29_000, "deadline_ms", 59_000, "losses_total", 0));
    var options = LockOptions.defaults().withMaxHold(Duration.ofSeconds(29));
    try (Held held = new Locker(engine).lock("a", FOREVER, options)) {
      suspendedMs.addAndGet(10_000);
      node.await("SESSION.RENEW", 1);
      node.replies.put("LOCK.ACQUIRE", () -> FakeNode.GRANT);
      lock(FOREVER).close(); // Its close follows the renewal on one connection.
      held.check(Duration.ofSeconds(5));
    }
  }

  @Test
  void holderIsNeitherAnEndedHoldNorMissingForRedisKey() throws Exception {
    String ended = FakeNode.map("client", "old", "token", 7, "kept", "floor");
    String live = FakeNode.map("client", "new", "token", 7, "meta", "m", "kept", "");
    String held = "%3\r\n+state\r\n+held\r\n+token\r\n:9\r\n+holders\r\n";
    var replies = List.of("-LOADING no leader\r\n", held + "*1\r\n" + ended,
        held + "*2\r\n" + ended + live, held + "*0\r\n",
        held.replace("held", "reserved") + "*1\r\n" + ended, "-QUOTA slow down\r\n").iterator();
    node.replies.put("LOCK.INFO", replies::next);
    var locker = new Locker(engine);
    assertEquals(Optional.of(new Holder("new", 7, "m")), locker.holder("a"));
    assertEquals(Optional.of(new Holder("", 9, "")), locker.holder("a"));
    assertEquals(Optional.empty(), locker.holder("a"));
    assertThrows(UnavailableException.class, () -> locker.holder("a"));
    assertEquals(0, node.count("SESSION"));
  }

  @Test
  void weightIsSentOnlyAboveOne() throws Exception {
    node.replies.put("SEMAPHORE.ACQUIRE", () -> FakeNode.GRANT);
    for (int weight : List.of(1, 3)) {
      new Locker(engine).permit("a", 3, FOREVER, LockOptions.defaults().withWeight(weight)).close();
    }
    assertEquals(1, node.count("SEMAPHORE.ACQUIRE a 3 SESSION"));
    assertEquals(1, node.count("SEMAPHORE.ACQUIRE a 3 PERMITS 3 SESSION"));
  }

  @Test
  void missingPermissionHasOnlyTheTextOfTheNode() {
    String text = "NOPERM No permissions to access a key";
    for (String command : List.of("LOCK.INFO", "LOCK.MACQUIRE", "LOCK.ACQUIRE")) {
      node.replies.put(command, () -> "-" + text + "\r\n");
    }
    var locker = new Locker(engine);
    for (Executable call : List.<Executable>of(() -> locker.holder("a"),
        () -> locker.once("a", 7, held -> {}), () -> locker.lockAll(List.of("a", "b"), FOREVER))) {
      assertEquals(text, assertThrows(MisconfiguredException.class, call).getMessage());
    }
  }

  @Test
  void closeEndsTheConnectionsWithTheLastBlock() throws Exception {
    var locker = new Locker(engine);
    try (Held held = locker.lock("a", FOREVER)) {
      node.replies.put("LOCK.INFO", () -> "");
      var read = FakeNode.background(
          () -> assertThrows(LockerClosedException.class, () -> locker.holder("a")));
      node.await("LOCK.INFO", 1);
      locker.close();
      read.get();
      suspendedMs.addAndGet(10_000);
      node.await("SESSION.RENEW", 1);
      held.check();
    }
    long began = System.nanoTime();
    while (!node.connections.stream().allMatch(Socket::isClosed)) {
      Thread.sleep(10);
    }
    assertTrue(System.nanoTime() - began < TimeUnit.SECONDS.toNanos(20));
  }

  @Test
  void idleThreadEndsAndStartsAgain() throws Exception {
    var thread = new CompletableFuture<Thread>();
    node.replies.put("LOCK.ACQUIRE", () -> {
      engine.loop.post(() -> thread.complete(Thread.currentThread()));
      return FakeNode.GRANT;
    });
    lock(FOREVER).close();
    suspendedMs.addAndGet(31_000);
    thread.get().join();
    lock(FOREVER).close();
    assertEquals(4, node.count("INFO"));
  }

  @Test
  void whiteSpaceAroundThePasswordIsNamed() {
    use("redis://app:hunter2%0A@" + node.address());
    var error = assertThrows(MisconfiguredException.class, () -> lock(FOREVER));
    assertTrue(error.getMessage().contains("white space"), error.getMessage());
  }

  @Test
  void busyNamesHolderWithSpecialCharacters() {
    node.replies.put("LOCK.ACQUIRE", () -> "-HELD 'a' is held {\"name\":\",\\\"client\\\":\\\"x\","
        + "\"holder\":\"session\",\"client\":\"é \\\"b\\\" \\u003c$\\\\\"}\r\n");
    var busy = assertThrows(LockBusyException.class, () -> lock(Duration.ZERO));
    assertEquals(Optional.of("é \"b\" <$\\"), busy.holder());
  }

  @Test
  void addressWithoutListenerIsSkipped() throws Exception {
    try (var unused = new Socket()) {
      unused.bind(new InetSocketAddress("127.0.0.1", 0));
      use("127.0.0.1:" + unused.getLocalPort() + "," + node.address());
      lock(Duration.ofSeconds(20)).close();
    }
    assertEquals(1, node.count("LOCK.ACQUIRE"));
  }

  @Test
  void silentNodeIsLeftAndTheTimeoutGrows() throws Exception {
    try (var second = new FakeNode()) {
      use(node.address() + "," + second.address());
      node.replies.put("LOCK.ACQUIRE", () -> "");
      lock(FOREVER).close();
      assertTrue(nodes.replyTimeout.currentMs() > 1000);
      assertEquals(1, second.count("LOCK.ACQUIRE"));
      assertEquals(0, second.count("SESSION.OPEN"));
      assertEquals(0, node.count("SESSION.CLOSE"));
    }
  }

  @Test
  void moveToSuccessorEndsHoldsAndIsFinal() throws Exception {
    final Held old = lock(FOREVER);
    node.replies.put("INFO", () -> FakeNode.bulk("cluster_id:b\r\npredecessors:a\r\n"));
    node.disconnect();
    Held current = lock(FOREVER);
    assertThrows(LockLostException.class, old::close);
    assertEquals(1, node.count("SESSION.CLOSE"));
    current.close();

    node.replies.put("INFO", () -> FakeNode.bulk("cluster_id:a\r\n"));
    node.disconnect();
    assertThrows(UnavailableException.class, () -> lock(Duration.ZERO));
  }

  @Test
  void errorOfAnotherServerDoesNotShowThePassword() {
    use("redis://app:hunter2@" + node.address());
    var error = assertThrows(MisconfiguredException.class, () -> lock(FOREVER));
    assertFalse(error.getMessage().contains("hunter2"), error.getMessage());
  }

  @Test
  void exitWaitsForPendingCloseAndLeavesRunningHoldAlone() throws Exception {
    // Without the hook, the JVM would end during the pauses before the fifth attempt.
    node.replies.put("SESSION.CLOSE", () -> "-LOADING no leader\r\n");
    node.replies.put("SESSION.OPEN",
        () -> FakeNode.SESSION.replace("1-0", node.count("SESSION.OPEN") + "-0"));
    Process child = new ProcessBuilder(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-cp",
        System.getProperty("java.class.path"), Exiting.class.getName(), node.address()).start();
    try {
      node.await("SESSION.CLOSE", 1);
      child.getOutputStream().close();
      assertEquals(0, child.waitFor());
    } finally {
      child.destroyForcibly();
    }
    assertTrue(node.count("SESSION.CLOSE 2-0") >= 5, node.requests.toString());
    assertEquals(0, node.count("SESSION.CLOSE 1-0"));
  }

  @Test
  void exitClosesTheSpareSession() throws Exception {
    Process child = new ProcessBuilder(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-cp",
        System.getProperty("java.class.path"), Busy.class.getName(), node.address()).start();
    assertEquals(0, child.waitFor());
    assertTrue(node.count("SESSION.OPEN") > node.count("LOCK.ACQUIRE"), node.requests.toString());
    assertEquals(node.count("SESSION.OPEN"), node.count("SESSION.CLOSE"));
  }

  @Test
  void exitWaitsForTheHook() throws Exception {
    Process child = new ProcessBuilder(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-cp",
        System.getProperty("java.class.path"), Reporting.class.getName()).start();
    assertEquals("GRANTED RELEASED ", new String(child.getInputStream().readAllBytes()));
  }

  /** Returns from main right after a run of blocks. */
  static final class Busy {
    public static void main(String[] arguments) throws Exception {
      Locker locker = Locker.builder().endpoints(arguments).build();
      FakeNode.nodes(locker.engine).replyTimeout.observe(8000); // No request is repeated.
      for (int i = 0; i < 5; i++) {
        locker.lock("a", FOREVER).close();
      }
    }
  }

  /** Returns from main while its slow hook has events to report. */
  static final class Reporting {
    public static void main(String[] arguments) throws Exception {
      new FakeLocker(event -> {
        Waits.uninterruptibly(new CountDownLatch(1), 200);
        System.out.print(event.kind() + " ");
      }).lock("a", FOREVER).close();
    }
  }

  /** Returns from main when its input ends, with one running hold and one pending close. */
  static final class Exiting {
    public static void main(String[] arguments) throws Exception {
      Locker locker = Locker.builder().endpoints(arguments).build();
      locker.lock("running", FOREVER);
      FakeNode.background(() -> {
        locker.lock("ended", FOREVER).close();
        return null;
      });
      System.in.read();
    }
  }
}
