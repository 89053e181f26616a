package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class OverloadTest {
  private static final String TOO_MANY = "this Locker has too many calls";

  private final ManualCluster cluster = new ManualCluster();

  /** The link must have an unanswered batch. */
  private void queueReads(int count) throws InterruptedException {
    for (int i = 0; i < count; i++) {
      Thread.startVirtualThread(() -> {
        try {
          Query.holder(cluster.engine, "a");
        } catch (InterruptedException e) {
          throw new AssertionError(e);
        }
      });
    }
    for (int[] reads = {0}; reads[0] < count; Thread.sleep(10)) {
      cluster.run(() -> reads[0] = cluster.engine.opens.queued(Request.Kind.READ));
    }
  }

  @Test
  void renewalWithTheEarliestDeadlineGoesFirstAndClosesKeepTheirShare() {
    List<Block> ending = cluster.hold(500, 60_000);
    cluster.hold(500, 30_000);
    cluster.pass(9000);
    cluster.hold(1, 5000); // Its renewal is due after the others, but its deadline is earlier.
    cluster.run(() -> ending.forEach(Block::close));
    cluster.pass(2000);
    cluster.renewals.answer();
    assertEquals(List.of("SESSION.RENEW", "1001-0", "s"), cluster.renewals.batch.getFirst());
    assertEquals(112, cluster.renewals.count("SESSION.RENEW"));
    assertEquals(16, cluster.renewals.count("SESSION.CLOSE"));
  }

  @Test
  void acquiresOpensAndReadsShareEachBatch() throws Exception {
    cluster.acquire(500, 0, 30_000);
    queueReads(300);
    cluster.acquires.answer();
    assertEquals(64, cluster.acquires.count("LOCK.ACQUIRE"));
    assertEquals(32, cluster.acquires.count("SESSION.OPEN"));
    assertEquals(32, cluster.acquires.count("LOCK.INFO"));
    cluster.acquires.drain();
  }

  @Test
  void droppedRequestsUseNoShare() throws Exception {
    cluster.acquire(1000, 0, 30_000);
    cluster.pass(4800);
    cluster.acquire(300, 0, 30_000);
    queueReads(300);
    cluster.acquires.answer();
    assertEquals(64, cluster.acquires.count("SESSION.OPEN"));
    assertEquals(64, cluster.acquires.count("LOCK.INFO"));
    cluster.acquires.drain();
  }

  @ParameterizedTest
  @CsvSource({"256, 1", "257, 0"})
  void noOpenIsSentWhileMoreRenewalsWaitThanFitIntoOneBatch(int holds, int opens) {
    cluster.hold(holds, 30_000);
    cluster.pass(10_000);
    cluster.acquire(1, 0, 30_000);
    assertEquals(opens, cluster.acquires.count("SESSION.OPEN"));
    cluster.renewals.answer();
    assertEquals(1, cluster.acquires.count("SESSION.OPEN"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void openThatIsHeldBackBlamesTheLockerOnlyIfRenewalsAreAnswered(boolean areAnswered) {
    cluster.hold(500, 30_000);
    cluster.pass(10_000);
    cluster.acquire(1, 0, 30_000);
    cluster.pass(1000);
    if (areAnswered) {
      cluster.renewals.answer();
    }
    cluster.pass(4000);
    assertEquals(areAnswered, cluster.errors.getFirst().getMessage().contains(TOO_MANY));
  }

  /** With replies after 200 ms, the capacity is 64 cycles for each round trip. */
  @ParameterizedTest
  @ValueSource(ints = {128, 640})
  void overloadedLockerKeepsGrantingAndOpensNoSessionInVain(int callsPerTrip) {
    int before = 0;
    for (int trip = 0; trip < 70; trip++) {
      before = trip == 50 ? cluster.blocks.size() : before;
      cluster.acquire(callsPerTrip, 0, 600_000);
      cluster.pass(200);
      cluster.acquires.answer();
    }
    assertEquals(20 * 64, cluster.blocks.size() - before, 64);
    assertEquals(0, cluster.renewals.count("SESSION.CLOSE"));
    assertFalse(cluster.errors.isEmpty());
    for (CoorddException error : cluster.errors) {
      assertInstanceOf(UnavailableException.class, error);
      assertTrue(error.getMessage().contains(TOO_MANY), error.getMessage());
    }
  }

  /** An open needs 250 ms and four round trips of the 5 s, but only in a backlog. */
  @ParameterizedTest
  @CsvSource({"1187, 130, 0", "1188, 130, 2", "1188, 128, 0"})
  void openIsDroppedOnlyIfLateAndInBacklog(int roundTripMs, int calls, int dropped) {
    cluster.acquire(1, 0, 30_000);
    for (int trips = 0; trips < 2; trips++) {
      cluster.pass(roundTripMs);
      cluster.acquires.answer();
    }
    cluster.acquire(calls, 0, 30_000);
    assertEquals(dropped, cluster.errors.size());
    assertEquals(128, cluster.acquires.count("SESSION.OPEN"));
  }

  @ParameterizedTest
  @CsvSource({"999, 172", "1000, 0"})
  void slowBatchesBeforePauseDropNothing(int pauseMs, int dropped) {
    cluster.acquire(1, 0, 30_000);
    for (int trips = 0; trips < 2; trips++) {
      cluster.pass(2000);
      cluster.acquires.answer();
    }
    cluster.pass(pauseMs);
    cluster.acquire(300, 0, 30_000);
    assertEquals(dropped, cluster.errors.size());
  }

  @Test
  void backlogBehindSilentNodeBlamesTheNode() {
    cluster.acquire(300, 0, 30_000);
    cluster.pass(5000);
    assertEquals(300, cluster.errors.size());
    assertTrue(cluster.errors.stream().allMatch(error -> error.getMessage().contains("no node")));
  }
}
