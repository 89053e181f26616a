package io.github.coordd;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Delays the exit of the JVM for the closes of sessions that have begun, and for queued events.
 *
 * <p>It never begins a close: the work of a hold may run until the JVM halts, and a close hands the
 * lock on. The hook is registered only while something is pending, because it keeps the class
 * loader alive.
 */
final class Exit {
  private static final Set<CompletableFuture<?>> PENDING = new HashSet<>();
  private static final Thread HOOK = new Thread(null, Exit::awaitPending, "coordd-exit", 0, false);

  private Exit() {}

  static synchronized void delayFor(CompletableFuture<?> close) {
    PENDING.add(close);
    if (PENDING.size() == 1) {
      setHook(true);
    }
    close.thenRun(() -> finished(close));
  }

  private static synchronized void finished(CompletableFuture<?> close) {
    PENDING.remove(close);
    if (PENDING.isEmpty()) {
      setHook(false);
    }
  }

  private static void setHook(boolean registered) {
    try {
      if (registered) {
        Runtime.getRuntime().addShutdownHook(HOOK);
      } else {
        Runtime.getRuntime().removeShutdownHook(HOOK);
      }
    } catch (IllegalStateException _) {
      // The exit has begun. A close that another hook makes waits in that hook.
    }
  }

  private static void awaitPending() {
    CompletableFuture<?> all;
    synchronized (Exit.class) {
      all = CompletableFuture.allOf(PENDING.toArray(CompletableFuture<?>[]::new));
    }
    try {
      all.get(Waits.RELEASE_MS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException | ExecutionException | TimeoutException _) {
      // The remaining sessions expire.
    }
  }
}
