package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The load and the save of a partition. */
@Timeout(60)
class StateTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final FakeLocker locker = new FakeLocker();
  private final Pool pool = locker.pool("p", 1);
  private final BlockingQueue<String> steps = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> mayContinue = new CompletableFuture<>();
  private final WorkerOptions saving = WorkerOptions.of("w").withSave(part -> {
    part.check();
    steps.add("save " + part.state());
  });

  @AfterEach
  void close() {
    mayContinue.complete(null);
    locker.close();
  }

  private void run(WorkerOptions options) {
    locker.assign("p", 0);
    FakeNode.background(() -> {
      pool.run(options, part -> {
        steps.add("work " + part.state());
        part.waitMoving(MINUTE);
        steps.add("work has ended");
      });
      return null;
    });
  }

  private String slowLoad(Partition part) {
    steps.add("load " + part.state());
    mayContinue.join();
    return "loaded";
  }

  private List<String> remainingSteps() {
    assertTrue(pool.leave());
    return List.copyOf(steps);
  }

  @Test
  void loadPrecedesAndSaveFollowsTheFunctionAndTheBlocks() throws Exception {
    run(saving.withLoad(this::slowLoad));
    assertEquals("load null", steps.take());
    var serving = FakeNode.background(() -> pool.serve("k"));
    Thread.sleep(100);
    assertFalse(serving.isDone());
    mayContinue.complete(null);
    try (Partition block = serving.get()) {
      assertEquals("loaded", block.state());
      assertEquals("work loaded", steps.take());
      locker.revoke("p", 0);
      assertEquals("work has ended", steps.take());
      Thread.sleep(100);
      steps.add("block has ended");
    }
    assertEquals(List.of("block has ended", "save loaded"), remainingSteps());
  }

  @Test
  void partitionMovesAfterItsSaveEvenIfThatFails() throws Exception {
    run(WorkerOptions.of("w").withSave(part -> {
      steps.add("save " + part.state());
      mayContinue.join();
      throw new IllegalStateException("the save fails");
    }));
    assertEquals("work null", steps.take());
    locker.revoke("p", 0);
    assertEquals(List.of("work has ended", "save null"), List.of(steps.take(), steps.take()));
    assertEquals("w", pool.owner("k").worker());
    mayContinue.complete(null);
    assertEquals(List.of(), remainingSteps());
  }

  @Test
  void workerWithoutFunctionSavesOnlyAtTheMove() throws Exception {
    locker.assign("p", 0);
    FakeNode.background(() -> {
      pool.run(saving.withLoad(_ -> new ArrayList<String>()));
      return null;
    });
    for (String item : List.of("a", "b")) {
      try (Partition block = pool.serve("k")) {
        block.<List<String>>state().add(item);
      }
    }
    assertEquals(List.of("save [a, b]"), remainingSteps());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lossPreventsTheSave(boolean isMoving) throws Exception {
    run(WorkerOptions.of("w").withSave(_ -> steps.add("save")));
    final Partition block = pool.serve("k");
    assertEquals("work null", steps.take());
    if (isMoving) {
      locker.revoke("p", 0);
    }
    locker.losePartition("p", 0);
    assertThrows(LockLostException.class, block::close);
    assertEquals(List.of("work has ended"), remainingSteps());
  }

  @Test
  void failedLoadIsRepeated() throws Exception {
    var calls = new AtomicInteger();
    run(saving.withLoad(_ -> 6 / Math.max(0, calls.incrementAndGet() - 2)));
    assertEquals("work 6", steps.take());
    assertEquals(List.of("work has ended", "save 6"), remainingSteps());
  }

  @Test
  void loadThatNeverSucceedsIsFollowedByNothing() throws Exception {
    run(saving.withLoad(_ -> {
      mayContinue.complete(null);
      throw new IllegalStateException("the load fails");
    }));
    mayContinue.join();
    assertEquals(List.of(), remainingSteps());
  }

  @Test
  void serveWaitsForTheLoadUntilItsTimeoutOrTheMove() throws Exception {
    run(saving.withLoad(this::slowLoad));
    assertEquals("load null", steps.take());
    long began = System.nanoTime();
    var refusal = assertThrows(NotOwnerException.class, () -> pool.serve("k"));
    assertTrue(System.nanoTime() - began >= 5_000_000_000L);
    assertEquals("w", refusal.route().orElseThrow().worker());
    assertTrue(refusal.getMessage().contains("load"), refusal.getMessage());

    var waiting = FakeNode.background(() -> pool.serve("k"));
    locker.revoke("p", 0);
    Throwable moved = assertThrows(ExecutionException.class, waiting::get).getCause();
    assertTrue(moved.getMessage().contains("must move"), moved.getMessage());
    mayContinue.complete(null);
    assertEquals(List.of("save loaded"), remainingSteps());
  }
}
