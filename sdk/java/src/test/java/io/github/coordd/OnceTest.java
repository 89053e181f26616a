package io.github.coordd;

import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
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
      held.done();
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
    assertThrows(LockBusyException.class, () -> locker.lock("job#once:2", ZERO));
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
    assertEquals(Outcome.RAN, locker.once("job", 4, held -> locker.close()));
    for (int tick : List.of(1, 2, 3, 4)) {
      assertThrows(IllegalStateException.class, () -> locker.take("job#once:" + tick));
    }
  }

  @Test
  void takenJobIsRunningElsewhereUnlessItsTickIsDone() throws Exception {
    locker.once("job", 1, NOTHING);
    locker.take("job");
    assertEquals(Outcome.ALREADY_DONE, locker.once("job", 1, MINUTE, PLAIN, NEVER));
    assertEquals(Outcome.RUNNING_ELSEWHERE, locker.once("job", 2, NEVER));
    var copy = FakeLockerTest.queue(locker, () -> locker.once("job", 2, MINUTE, PLAIN, NEVER));
    locker.take("job#once:2");
    locker.release("job");
    assertEquals(Outcome.ALREADY_DONE, copy.get());
  }

  @Test
  void markLastsForKeep() throws Exception {
    locker.once("job", 1, ZERO, PLAIN.withKeep(Duration.ofMillis(500)), NOTHING);
    locker.lock("job#once:1", MINUTE).close();
    assertEquals(Outcome.RAN, locker.once("job", 1, NOTHING));
  }

  @Test
  void outageOfOneTtlLeavesNoMarkAndNoError() throws Exception {
    LockOptions brief = PLAIN.withTtl(Duration.ofSeconds(1));
    assertEquals(Outcome.RAN, locker.once("job", 1, ZERO, brief, held -> {
      held.done();
      locker.setAvailable(false);
    }));
    locker.setAvailable(true);
    assertEquals(Outcome.RAN, locker.once("job", 1, MINUTE, PLAIN, NOTHING));
  }

  @ParameterizedTest
  @CsvSource({"QUOTA, 2", "HELD, 1", "NOPERM, 1"})
  void markIsSetUnderTheLockAndRepeatedOnlyIfUnavailable(String code, int attempts)
      throws Exception {
    try (var node = new FakeNode()) {
      node.replies.put("LOCK.INFO", () -> FakeNode.map("state", "free"));
      node.replies.put("SESSION.OPEN",
          () -> FakeNode.SESSION.replace("1-0", node.count("SESSION.OPEN") + "-0"));
      node.replies.put("LOCK.ACQUIRE",
          () -> node.count("LOCK.ACQUIRE") == 2 ? "-" + code + " no\r\n" : FakeNode.GRANT);
      Locker real = Locker.builder().endpoints(node.address()).build();
      FakeNode.nodes(real.engine).replyTimeout.observe(8000); // A busy machine repeats no request.
      assertEquals(Outcome.RAN, real.once("job", 1, NOTHING));
      assertEquals(attempts, node.count("LOCK.ACQUIRE job#once:1 ATLEAST 86400000 SESSION"));
      assertEquals("SESSION.CLOSE 1-0 s", node.requests.get(node.requests.size() - 1));
    }
  }

  @Test
  void markIsReadAgainWhenTheJobStaysBusy() throws Exception {
    try (var node = new FakeNode()) {
      node.replies.put("LOCK.INFO",
          () -> FakeNode.map("state", node.count("LOCK.ACQUIRE") == 0 ? "free" : "reserved"));
      node.replies.put("LOCK.ACQUIRE", () -> "-HELD 'job' is held\r\n");
      Locker real = Locker.builder().endpoints(node.address()).build();
      assertEquals(Outcome.ALREADY_DONE, real.once("job", 1, NEVER));
    }
  }
}
