package io.github.coordd;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Delays the exit of the JVM for the closes of sessions, and for queued events.
 *
 * <p>It never begins the close of a hold: the work may run until the JVM halts, and a close hands
 * the lock on. The hook is registered only while something is pending, because it keeps the class
 * loader alive.
 */
final class Exit {
  private static final Map<CompletableFuture<?>, Runnable> PENDING = new HashMap<>();
  private static final Thread HOOK = new Thread(null, Exit::awaitPending, "coordd-exit", 0, false);
  private static final Thread NO_HOOK = new Thread(null, null, "coordd-unused", 0, false);
  private static boolean hasBegun;

  private Exit() {}

  static void delayFor(CompletableFuture<?> result) {
    delayFor(result, () -> {});
  }

  /** An exit first runs {@code hasten}. False means that the exit has already begun. */
  static synchronized boolean delayFor(CompletableFuture<?> result, Runnable hasten) {
    if (PENDING.isEmpty()) {
      setHook(true);
    }
    if (!hasBegun) {
      PENDING.put(result, hasten);
      result.thenRun(() -> finished(result));
    }
    return !hasBegun;
  }

  /** Reports whether the JVM has begun to shut down, which is when its hooks cannot be changed. */
  static boolean isRunningHooks() {
    try {
      Runtime.getRuntime().removeShutdownHook(NO_HOOK);
      return false;
    } catch (IllegalStateException _) {
      return true;
    }
  }

  /** Reports whether the thread is inside {@code System.exit}, which waits for the hooks. */
  static boolean isCalledBy(Thread thread) {
    return Arrays.stream(thread.getStackTrace()).anyMatch(frame ->
        frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
  }

  private static synchronized void finished(CompletableFuture<?> result) {
    PENDING.remove(result);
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
      hasBegun = true; // A close that another hook makes waits in that hook.
    }
  }

  private static void awaitPending() {
    Map<CompletableFuture<?>, Runnable> pending;
    synchronized (Exit.class) {
      hasBegun = true;
      pending = Map.copyOf(PENDING);
    }
    pending.values().forEach(Runnable::run);
    var all = CompletableFuture.allOf(pending.keySet().toArray(CompletableFuture<?>[]::new));
    try {
      all.get(Waits.RELEASE_MS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException | ExecutionException | TimeoutException _) {
      // The remaining sessions expire.
    }
  }
}
