package io.github.coordd;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;

/**
 * Lets virtual threads that compute take turns, because nothing preempts them.
 *
 * <p>{@link Thread#yield} is not enough. A carrier stays with one queue until that is empty, so
 * threads that keep yielding starve all that were started or woken through another queue. Here they
 * run in rounds, and the pause between two rounds sends the carriers to the other queues.
 */
final class Turns {
  static final long NO_TURN = Long.MIN_VALUE;

  private static final long TURN_NANOS = 2_000_000;
  private static final long PAUSE_NANOS = 500_000;
  private static final AtomicReference<CompletableFuture<Void>> NEXT = new AtomicReference<>();

  private Turns() {}

  /**
   * Waits for the next round if the caller's turn is over, and returns when its turn ends. The
   * argument is the former result, or {@code NO_TURN}. An interrupt stays pending.
   */
  static long take(long turnEnd) {
    if (turnEnd != NO_TURN) {
      if (System.nanoTime() - turnEnd < 0) {
        return turnEnd;
      }
      awaitRound();
    }
    return System.nanoTime() + TURN_NANOS;
  }

  private static void awaitRound() {
    var own = new CompletableFuture<Void>();
    if (NEXT.compareAndExchange(null, own) instanceof CompletableFuture<Void> round) {
      round.join();
      return;
    }
    try {
      Thread.yield(); // The rest of the present round runs first.
      LockSupport.parkNanos(PAUSE_NANOS);
    } finally {
      NEXT.set(null);
      own.complete(null);
    }
  }
}
