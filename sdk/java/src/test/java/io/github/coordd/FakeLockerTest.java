package io.github.coordd;

import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the fake, and with it the calls that it shares with the real Locker. */
@Timeout(60)
class FakeLockerTest {
  private static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final LockOptions PLAIN = LockOptions.defaults();

  private final BlockingQueue<Event> events = new LinkedBlockingQueue<>();
  private final FakeLocker locker = new FakeLocker(events::add);

  /** Starts an acquire, and returns once it is queued. */
  static <T> Future<T> queue(Locker locker, Callable<T> acquire) throws Exception {
    int before = waits(locker);
    var result = FakeNode.background(acquire);
    while (waits(locker) == before) {
      Thread.sleep(1);
    }
    return result;
  }

  private static int waits(Locker locker) throws Exception {
    var count = new CompletableFuture<Integer>();
    locker.engine.loop.post(() -> count.complete(locker.engine.opens.subscriptions()));
    return count.get();
  }

  @Test
  void namesAreDistinctAndSortedByTheirBytes() throws Exception {
    try (Held held = locker.lockAll(List.of("😀", "b", "Ａ", "a", "b"), ZERO)) {
      assertEquals(List.of("a", "b", "Ａ", "😀"), held.names());
      for (String name : held.names()) {
        assertEquals(held.token(), locker.holder(name).orElseThrow().token());
      }
    }
    try (Held held = locker.lockAll(List.of("a", "a"), ZERO, PLAIN.withShared(true))) {
      assertEquals(List.of("a"), held.names());
    }
  }

  @Test
  void lockAcceptsTheResultOfGenericMethods() throws Exception {
    try (Held held = locker.lock(anything("a"), ZERO)) { // Mockito's any() has such a type.
      assertEquals(List.of("a"), held.names());
    }
  }

  @Test
  void callsWithWorkReturnItsResultAndAlwaysRelease() throws Exception {
    assertEquals(List.of("a"), locker.withLock(anything("a"), ZERO, Held::names));
    assertEquals(List.of("a", "b"), locker.withLockAll(List.of("b", "a"), ZERO, Held::names));
    assertEquals("m", locker.withPermit("a", 2, ZERO, PLAIN.withMeta("m"),
        _ -> locker.withPermit("a", 2, ZERO, _ -> locker.holder("a").orElseThrow().meta())));
    assertThrows(IOException.class, () -> locker.withLock("a", ZERO, _ -> {
      throw new IOException();
    }));
    assertThrows(LockLostException.class, () -> locker.withLock("a", ZERO, _ -> {
      locker.lose("a");
      return null;
    }));
    assertThrows(NullPointerException.class, () -> locker.withLock("a", ZERO, null));
    locker.take("a");
    locker.take("b");
  }

  @Test
  void collectedHeldIsLoggedOnceAndKeepsItsLock() throws Exception {
    BlockingQueue<String> warnings = new LinkedBlockingQueue<>();
    Logger logger = Logger.getLogger("coordd");
    logger.setFilter(entry -> !entry.getMessage().contains("'gc:")
        || !warnings.add(entry.getMessage()));
    LockOptions brief = PLAIN.withTtl(Duration.ofSeconds(6));
    try (Held kept = locker.lock("gc:kept", ZERO, brief)) {
      locker.lock("gc:closed", ZERO, brief).close();
      locker.lock("gc:dropped", ZERO, brief);
      while (warnings.isEmpty()) {
        System.gc();
        Thread.sleep(500);
      }
      assertFalse(kept.waitLost(Duration.ofMillis(6500)));
      assertTrue(warnings.remove().contains("'gc:dropped' was dropped"));
      assertEquals(List.of(), List.copyOf(warnings));
      assertTrue(locker.holder("gc:dropped").isPresent());
    } finally {
      logger.setFilter(null);
    }
  }

  @SuppressWarnings("unchecked")
  private static <T> T anything(Object value) {
    return (T) value;
  }

  @Test
  void severalNamesAreTakenTogetherOrNotAtAll() throws Exception {
    List<String> names = IntStream.range(0, 1000).mapToObj(i -> "name" + i).toList();
    locker.take("name999");
    var busy = assertThrows(LockBusyException.class, () -> locker.lockAll(names, ZERO));
    assertEquals(Optional.of("other"), busy.holder());
    assertTrue(busy.getMessage().length() < 200, busy.getMessage());
    assertEquals(Optional.empty(), locker.holder("name0"));
    var wait = queue(locker, () -> locker.lockAll(names, FOREVER));
    locker.release("name999");
    assertEquals(1000, wait.get().names().size());
    wait.get().close();
  }

  @Test
  void queueIsFairAndReadersShareTheirToken() throws Exception {
    LockOptions shared = PLAIN.withShared(true);
    Held reader = locker.lock("a", ZERO, shared);
    try (Held second = locker.lock("a", ZERO, shared)) {
      assertEquals(reader.token(), second.token());
    }
    var writer = queue(locker, () -> locker.lock("a", FOREVER));
    final var lateReader = queue(locker, () -> locker.lock("a", FOREVER, shared));
    assertThrows(LockBusyException.class, () -> locker.lock("a", Duration.ofMillis(20), shared));
    reader.close();
    writer.get().close();
    assertTrue(reader.token() < writer.get().token());
    assertTrue(writer.get().token() < lateReader.get().token());
    lateReader.get().close();
  }

  @Test
  void permitsHaveOneLimit() throws Exception {
    try (Held first = locker.permit("a", 2, ZERO, PLAIN.withMeta("é".repeat(512)));
        Held second = locker.permit("a", 2, ZERO)) {
      assertEquals(List.of("a"), second.names());
      assertEquals(Optional.of(new Holder(Program.NAME, first.token(), "é".repeat(512))),
          locker.holder("a"));
      assertThrows(LockBusyException.class, () -> locker.permit("a", 2, ZERO));
      assertThrows(MisconfiguredException.class, () -> locker.permit("a", 3, ZERO));
      assertThrows(MisconfiguredException.class, () -> locker.lock("a", ZERO));
    }
    locker.permit("a", 3, ZERO).close();
  }

  @Test
  void heavyPermitWaitsForRoomAndIsNotOvertaken() throws Exception {
    Held three = locker.permit("a", 5, ZERO, PLAIN.withWeight(3));
    locker.permit("a", 5, ZERO, PLAIN.withWeight(2)).close();
    var all = queue(locker, () -> locker.permit("a", 5, FOREVER, PLAIN.withWeight(5)));
    assertThrows(LockBusyException.class, () -> locker.permit("a", 5, ZERO));
    three.close();
    try (Held _ = all.get()) {
      assertThrows(LockBusyException.class, () -> locker.permit("a", 5, ZERO));
    }
  }

  @Test
  void busyErrorSaysWhetherThisLockerHasTheLock() throws Exception {
    locker.take("b");
    try (Held _ = locker.lock("a", ZERO)) {
      for (String name : List.of("a", "b")) {
        var busy = assertThrows(LockBusyException.class, () -> locker.lock(name, ZERO));
        assertEquals(name.equals("a"), busy.getMessage().contains("another call of this Locker"));
        assertEquals(Optional.of(name.equals("a") ? Program.NAME : "other"), busy.holder());
      }
      assertEquals(Outcome.RUNNING_ELSEWHERE, locker.once("a", 1, _ -> {}));
    }
  }

  @Test
  void atLeastReservesTheNameWithoutHolder() throws Exception {
    final long began = System.nanoTime();
    locker.lock("a", ZERO, PLAIN.withAtLeast(SECOND)).close();
    assertEquals(Optional.empty(), locker.holder("a"));
    locker.lock("a", FOREVER).close();
    assertTrue(System.nanoTime() - began > 990_000_000);
  }

  @Test
  void maxHoldEndsTheHoldBeforeTheNextOneEvenAfterDone() throws Exception {
    try (Held hung = locker.lock("a", ZERO, PLAIN.withMaxHold(SECOND))) {
      hung.done();
      locker.lock("a", FOREVER).close();
      var loss = assertThrows(LockLostException.class, hung::check);
      assertTrue(loss.getMessage().contains("max_hold"), loss.getMessage());
    }
  }

  @Test
  void doneHidesTheLossOnlyFromTheEndOfTheBlock() throws Exception {
    var error = assertThrows(IOException.class, () -> {
      try (Held held = locker.lock("a", ZERO)) {
        locker.lose("a");
        held.done();
        assertThrows(LockLostException.class, held::check);
        assertTrue(held.waitLost(ZERO));
        throw new IOException();
      }
    });
    assertEquals(0, error.getSuppressed().length);
    Held held = locker.lock("a", ZERO);
    locker.lose("a");
    var loss = assertThrows(LockLostException.class, held::close);
    assertTrue(loss.getMessage().contains("taken away by force"), loss.getMessage());
  }

  @Test
  void waitLostEndsForAllThreadsAtLossOrRelease() throws Exception {
    for (boolean isLost : List.of(true, false)) {
      Held held = locker.lock("a", ZERO, PLAIN.withTtl(Duration.ofDays(1)));
      final var waits = IntStream.range(0, 3)
          .mapToObj(i -> FakeNode.background(() -> held.waitLost(FOREVER))).toList();
      assertFalse(held.waitLost(Duration.ofMillis(50)));
      Runnable end = isLost ? () -> locker.lose("a") : held::close;
      end.run();
      for (var wait : waits) {
        assertTrue(wait.get());
      }
      held.done();
      held.close();
    }
  }

  @Test
  void closeEndsWaitsAndKeepsRunningBlocks() throws Exception {
    try (Held held = locker.lock("a", ZERO)) {
      var wait = queue(locker, () -> locker.lock("a", FOREVER));
      locker.close();
      locker.close();
      assertInstanceOf(LockerClosedException.class,
          assertThrows(ExecutionException.class, wait::get).getCause());
      assertThrows(LockerClosedException.class, () -> locker.permit("b", 1, ZERO));
      assertThrows(LockerClosedException.class, () -> locker.holder("a"));
      assertThrows(LockerClosedException.class, () -> locker.once("b", 1, unused -> {}));
      assertThrows(IllegalStateException.class, () -> locker.take("a"));
      held.check();
    }
    locker.take("a");
  }

  @Test
  void outageFailsNewCallsAndEndsHoldsAtTheirDeadline() throws Exception {
    final Held brief = locker.lock("a", ZERO, PLAIN.withTtl(Duration.ofSeconds(2)));
    final Held lasting = locker.lock("b", ZERO);
    final var wait = queue(locker, () -> locker.lock("a", FOREVER));
    locker.setAvailable(false);
    assertThrows(UnavailableException.class, () -> locker.lock("c", FOREVER));
    assertThrows(UnavailableException.class, () -> locker.holder("a"));
    assertThrows(UnavailableException.class, () -> locker.once("c", 1, held -> {}));
    assertTrue(brief.waitLost(FOREVER));
    assertFalse(wait.isDone());
    locker.setAvailable(true);
    wait.get().close();
    lasting.close();
    assertThrows(LockLostException.class, brief::close);
  }

  @Test
  void controlsRefuseWhatCannotHappen() throws Exception {
    assertThrows(IllegalStateException.class, () -> locker.lose("a"));
    locker.take("a");
    assertThrows(IllegalStateException.class, () -> locker.take("a"));
    assertThrows(IllegalStateException.class, () -> locker.lose("a"));
    locker.release("a");
    try (Held held = locker.lock("a", ZERO)) {
      assertThrows(IllegalStateException.class, () -> locker.release("a"));
      held.check();
    }
  }

  @Test
  void hookGetsOneEndForEachGrantAndNoMark() throws Exception {
    Held held = locker.lockAll(List.of("b", "a"), ZERO);
    assertThrows(LockBusyException.class, () -> locker.lock("a", Duration.ofMillis(100)));
    locker.lose("b");
    assertThrows(LockLostException.class, held::close);
    locker.once("job", 1, unused -> {});
    List<Event> got = new ArrayList<>();
    while (got.size() < 5) {
      got.add(events.take());
    }
    assertEquals(List.of("GRANTED[a, b]", "REFUSED[a]", "LOST[a, b]", "GRANTED[job]",
        "RELEASED[job]"), got.stream().map(event -> "" + event.kind() + event.names()).toList());
    assertInstanceOf(LockBusyException.class, got.get(1).error());
    assertInstanceOf(LockLostException.class, got.get(2).error());
    assertTrue(got.get(1).duration().toMillis() >= 100 && got.get(2).duration().toMillis() >= 100);
  }

  @Test
  void stuckOrFailingHookDelaysNothingAndItsQueueIsBounded() throws Exception {
    var resumed = new CompletableFuture<Void>();
    var stuck = new FakeLocker(event -> {
      events.add(event);
      if (event.names().contains("first") && resumed.join() == null) {
        throw new AssertionError("the hook fails");
      }
    });
    final Held first = stuck.lock("first", ZERO);
    events.take();
    for (int i = 0; i < Events.MAX_QUEUED / 2 + 10; i++) {
      stuck.lock("a", ZERO).close();
    }
    first.close();
    resumed.complete(null);
    for (int i = 0; i < Events.MAX_QUEUED; i++) {
      assertEquals(i % 2 == 0 ? Event.Kind.GRANTED : Event.Kind.RELEASED, events.take().kind());
    }
    stuck.lock("last", ZERO).close();
    assertEquals(List.of("last"), events.take().names());
  }
}
