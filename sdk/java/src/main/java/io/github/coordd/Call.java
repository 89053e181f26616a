package io.github.coordd;

import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Anything that the engine keeps until it has ended. Its methods run on the engine's thread. */
interface Call {
  /** Reports whether the connection for renewals must be open. The answer never changes. */
  default boolean needsRenewals() {
    return false;
  }

  /**
   * Takes a misconfiguration or an unexpected error. A waiting caller gets it, and running work
   * keeps its lock. The caller's thread makes the exception, so that it has the caller's stack.
   */
  default void fail(Supplier<CoorddException> error) {}

  /** {@code Locker.close} waits briefly for each latch that this passes to {@code awaited}. */
  default void onLockerClosed(Consumer<CountDownLatch> awaited) {}

  default void onRenewalsConnected() {}

  default void onClusterChanged() {}
}
