package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class SparesTest {
  private static final long TTL_MS = 30_000;
  private static final List<List<Object>> CLOSE_SPARE =
      List.of(List.of("SESSION.CLOSE", "3-0", "s"));

  private final ManualCluster cluster = new ManualCluster();

  /** Runs a block, and leaves an open that follows it unanswered. */
  private void cycle(long ttlMs) {
    cluster.run(cluster.hold(1, ttlMs).getFirst()::close);
    cluster.renewals.drain();
  }

  /** The spare gets the ID 3-0. */
  private void beginSpare() {
    cycle(TTL_MS);
    cycle(TTL_MS);
  }

  @ParameterizedTest
  @CsvSource({"999, 30000, 1", "1000, 30000, 0", "0, 20000, 0"})
  void holdLeavesSpareOnlyIfItFollowsBlockWithItsTtl(long pauseMs, long ttlMs, int spares) {
    cycle(TTL_MS);
    assertEquals(List.of(), cluster.acquires.batch);
    cluster.pass(pauseMs);
    Block block = cluster.hold(1, ttlMs).getFirst();
    cluster.pass(2000);
    cluster.run(block::close);
    assertEquals(1, cluster.renewals.count("SESSION.CLOSE"));
    assertEquals(spares, cluster.acquires.count("SESSION.OPEN"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void acquireTakesTheSpareAndLeavesTheNextOne(boolean isOpen) {
    beginSpare();
    if (isOpen) {
      cluster.acquires.answer();
    }
    cluster.pass(999);
    cluster.acquire(1, 0, TTL_MS);
    if (!isOpen) {
      cluster.acquires.answer();
    }
    assertEquals(List.of(List.of("LOCK.ACQUIRE", "a", "SESSION", "3-0", "s", "OWNER", "hold")),
        cluster.acquires.batch);
    cluster.acquires.answer();
    cluster.pass(2000);
    assertEquals(List.of(), cluster.renewals.batch);
    cluster.run(cluster.blocks.getLast()::close);
    assertEquals(1, cluster.acquires.count("SESSION.OPEN"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void spareIsClosedAfterOneSecond(boolean isOpen) {
    beginSpare();
    if (isOpen) {
      cluster.acquires.answer();
    }
    cluster.pass(999);
    assertEquals(List.of(), cluster.renewals.batch);
    cluster.pass(1);
    cluster.acquires.drain();
    assertEquals(CLOSE_SPARE, cluster.renewals.batch);
    cluster.renewals.answer();
    cluster.run(() -> assertFalse(cluster.engine.needsRenewals()));
  }

  @Test
  void acquireWithAnotherTtlOpensItsOwnSession() {
    beginSpare();
    cluster.acquires.answer();
    cluster.acquire(1, 0, 20_000);
    assertEquals(1, cluster.acquires.count("SESSION.OPEN"));
  }

  @Test
  void refusedSpareIsNoErrorOfItsAcquire() {
    beginSpare();
    cluster.acquire(1, 0, TTL_MS);
    cluster.refusals.put("SESSION.OPEN", "QUOTA too many sessions");
    cluster.acquires.answer();
    cluster.refusals.clear();
    cluster.acquires.drain();
    assertEquals(List.of(), cluster.errors);
    assertEquals(3, cluster.blocks.size());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void closeOfTheLockerOrMoveClosesTheSpare(boolean moves) {
    beginSpare();
    cluster.acquires.answer();
    cluster.run(() -> cluster.engine.forEachCall(
        moves ? Call::onClusterChanged : call -> call.onLockerClosed(_ -> {})));
    assertEquals(CLOSE_SPARE, cluster.renewals.batch);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lostBlockOrThatOfClosedLockerLeavesNoSpare(boolean isLost) {
    cycle(TTL_MS);
    Block block = cluster.hold(1, TTL_MS).getFirst();
    if (isLost) {
      cluster.pass(TTL_MS);
    } else {
      cluster.engine.close();
    }
    cluster.run(block::close);
    assertEquals(List.of(), cluster.acquires.batch);
  }
}
