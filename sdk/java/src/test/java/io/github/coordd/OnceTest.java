package io.github.coordd;

import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class OnceTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final LockOptions PLAIN = LockOptions.defaults();
  private static final Locker.Work<RuntimeException> NOTHING = held -> {};
  private static final Locker.Work<RuntimeException> NEVER = held -> Assertions.fail("it ran");

  private final FakeLocker locker = new FakeLocker();

  @Test
  void onlyWorkThatSucceedsMarksItsTick() throws Exception {
    assertThrows(IOException.class, () -> locker.once("job", 1, held -> {
      throw new IOException();
    }));
    assertThrows(LockBusyException.class,
        () -> locker.once("job", 1, held -> locker.lock("job", ZERO)));
    assertThrows(LockLostException.class, () -> locker.once("job", 1, held -> locker.lose("job")));
    assertThrows(LockLostException.class, () -> locker.once("job", 1, held -> {
      locker.lose("job");
      assertThrows(LockLostException.class, held::close);
    }));
    assertEquals(Outcome.RAN, locker.once("job", 1, NOTHING));
    assertEquals(Outcome.ALREADY_DONE, locker.once("job", "1", NEVER));
    assertEquals(Outcome.RAN, locker.once("job", 2, NOTHING));
  }

  @Test
  void finishedWorkIsMarkedAfterLossCloseOrInterrupt() throws Exception {
    assertEquals(Outcome.RAN, locker.once("job", 1, held -> {
      locker.lose("job");
      held.done();
    }));
    assertEquals(Outcome.RAN, locker.once("job", 2, Held::close));
    assertEquals(Outcome.RAN, locker.once("job", 3, held -> Thread.currentThread().interrupt()));
    assertTrue(Thread.interrupted());
    for (int tick : List.of(1, 2, 3)) {
      assertEquals(Outcome.ALREADY_DONE, locker.once("job", tick, NEVER));
    }
  }

  @Test
  void doneMarksTheRunAndKeepsTheLock() throws Exception {
    assertThrows(IOException.class, () -> locker.once("job", 1, held -> {
      var copy = FakeLockerTest.queue(locker, () -> locker.once("job", 1, MINUTE, NEVER));
      held.done();
      assertEquals(Outcome.ALREADY_DONE, copy.get());
      assertEquals(Outcome.RUNNING_ELSEWHERE, locker.once("job", 2, NEVER));
      held.check();
      throw new IOException();
    }));
    assertEquals(Outcome.ALREADY_DONE, locker.once("job", 1, NEVER));
  }

  @Test
  void doneMarksWorkThatFailsAtOnceEvenAfterLoss() throws Exception {
    for (int tick = 0; tick < 100; tick++) {
      final long current = tick;
      assertThrows(IOException.class, () -> locker.once("job", current, held -> {
        if (current % 2 == 0) {
          locker.lose("job");
        }
        held.done();
        throw new IOException();
      }));
      assertEquals(Outcome.ALREADY_DONE, locker.once("job", tick, NEVER));
    }
  }

  @Test
  void doneAfterFailedWorkMarksNothing() throws Exception {
    List<Held> leaked = new ArrayList<>();
    assertThrows(IOException.class, () -> locker.once("job", 1, held -> {
      leaked.add(held);
      throw new IOException();
    }));
    leaked.getFirst().done();
    assertEquals(Outcome.RAN, locker.once("job", 1, NOTHING));
  }

  @ParameterizedTest
  @CsvSource({"QUOTA, 2, 2", "LOADING, 2, 3", "ERR, 1, 2", "NOPERM, 1, 2"})
  void earlyMarkIsRepeatedOnlyAfterTemporaryFailure(String code, int attempts, int connections)
      throws Exception {
    try (var node = new FakeNode()) {
      String mark = "JOB.DONE job 7 TICK 1 SESSION 1-0 s OWNER hold ";
      node.replies.put("LOCK.ACQUIRE", () -> FakeNode.map("token", 7, "began_ms", 42));
      node.replies.put("JOB.DONE",
          () -> node.count("JOB.DONE") == 1 ? "-" + code + " no\r\n" : "+OK\r\n");
      assertEquals(Outcome.RAN, connect(node).once("job", 1, held -> {
        held.done();
        held.done();
        node.await(mark + "HOLD", attempts);
        Thread.sleep(200); // A wrong retry would come within 50 ms.
        held.check();
      }));
      assertEquals(attempts, node.count(mark + "HOLD"));
      assertEquals(1, node.count(mark + "CLOSE"));
      assertEquals(connections, node.connections.size());
    }
  }

  @Test
  void takenJobIsRunningElsewhereUnlessItsTickIsDone() throws Exception {
    locker.once("job", 1, NOTHING);
    locker.take("job");
    assertEquals(Outcome.ALREADY_DONE, locker.once("job", 1, MINUTE, PLAIN, NEVER));
    assertEquals(Outcome.RUNNING_ELSEWHERE, locker.once("job", 2, NEVER));
    locker.release("job");
    List<Future<Outcome>> copies = new ArrayList<>();
    locker.once("job", 2, held -> copies.add(
        FakeLockerTest.queue(locker, () -> locker.once("job", 2, MINUTE, NEVER))));
    assertEquals(Outcome.ALREADY_DONE, copies.getFirst().get());
  }

  @Test
  void markLastsForKeep() throws Exception {
    locker.once("job", 1, ZERO, PLAIN.withKeep(Duration.ofMillis(500)), NOTHING);
    Thread.sleep(510);
    assertEquals(Outcome.RAN, locker.once("job", 1, NOTHING));
  }

  @Test
  void outageOfOneTtlLeavesNoMarkAndNoError() throws Exception {
    LockOptions brief = PLAIN.withTtl(Duration.ofSeconds(1));
    assertEquals(Outcome.RAN, locker.once("job", 1, ZERO, brief, held -> {
      locker.setAvailable(false);
      held.done();
    }));
    locker.setAvailable(true);
    assertEquals(Outcome.RAN, locker.once("job", "1", MINUTE, NOTHING));
  }

  @Test
  void periodCountsFromTheStartOfTheCall() throws Exception {
    final Duration second = Duration.ofSeconds(1);
    assertEquals(Outcome.RAN, locker.oncePer("daily", Duration.ofDays(1), ZERO, NOTHING));
    assertEquals(Outcome.ALREADY_DONE, locker.oncePer("daily", Duration.ofDays(1), ZERO, NEVER));
    locker.take("job");
    var late = FakeLockerTest.queue(locker, () -> locker.oncePer("job", second, MINUTE, NOTHING));
    Thread.sleep(510);
    locker.release("job");
    assertEquals(Outcome.RAN, late.get());
    assertEquals(Outcome.RAN, locker.oncePer("job", second, ZERO, NOTHING));
  }

  @Test
  void periodAndKeepHaveLimits() throws Exception {
    Duration longest = Duration.ofDays(400);
    assertEquals(Outcome.RAN, locker.oncePer("a", longest, ZERO, PLAIN.withKeep(longest), NOTHING));
    for (Duration period : List.of(Duration.ofMillis(999), longest.plusMillis(1))) {
      assertThrows(IllegalArgumentException.class, () -> locker.oncePer("a", period, ZERO, NEVER));
    }
    assertThrows(IllegalArgumentException.class, () -> PLAIN.withKeep(longest.plusMillis(1)));
  }

  /** Mockito's any() has such a type, so a further overload would not compile. */
  @Test
  void argumentsOfInferredTypesSelectOneOverload() throws Exception {
    assertEquals(Outcome.RAN, locker.once(any("job"), any("1"), NOTHING));
    assertEquals(Outcome.RAN, locker.once(any("job"), any("2"), ZERO, PLAIN, NOTHING));
  }

  @ParameterizedTest
  @CsvSource({"QUOTA, 2, 0", "LOADING, 2, 0", "NOPERM, 1, 1"})
  void markClosesTheSessionAndIsRepeatedIfThatMayHelp(String code, int attempts, int closes)
      throws Exception {
    try (var node = new FakeNode()) {
      node.replies.put("LOCK.ACQUIRE", () -> FakeNode.map("token", 7, "began_ms", 42));
      node.replies.put("JOB.DONE",
          () -> node.count("JOB.DONE") == 1 ? "-" + code + " no\r\n" : "+OK\r\n");
      Locker real = connect(node);
      assertEquals(Outcome.RAN, real.oncePer("job", MINUTE, ZERO, held -> real.close()));
      assertEquals(1, node.count("LOCK.ACQUIRE job PERIOD 60000 AGE "));
      assertEquals(attempts,
          node.count("JOB.DONE job 7 PERIOD 60000 BEGAN 42 SESSION 1-0 s OWNER hold CLOSE"));
      assertEquals(closes, node.count("SESSION.CLOSE"));
    }
  }

  @Test
  void grantThatWasNotCheckedRunsNoWork() throws Exception {
    try (var node = new FakeNode()) {
      node.replies.put("LOCK.ACQUIRE", () -> FakeNode.QUEUED);
      node.replies.put("LOCK.AWAIT", () -> FakeNode.GRANT);
      assertThrows(MisconfiguredException.class, () -> connect(node).once("job", 1, MINUTE, NEVER));
      assertEquals(1, node.count("SESSION.CLOSE"));
    }
  }

  @Test
  void lockWithTheNameOfMarkIsMarkInTheFake() throws Exception {
    locker.take("job#once:1");
    assertEquals(Outcome.ALREADY_DONE, locker.once("job", 1, MINUTE, PLAIN, NEVER));
    assertEquals(Outcome.RAN, locker.once("job", 2, MINUTE, PLAIN, NOTHING));
  }

  private static Locker connect(FakeNode node) {
    Locker real = Locker.builder().endpoints(node.address()).build();
    FakeNode.nodes(real.engine).replyTimeout.observe(8000); // A busy machine repeats no request.
    return real;
  }

  @SuppressWarnings("unchecked")
  private static <T> T any(Object value) {
    return (T) value;
  }
}
