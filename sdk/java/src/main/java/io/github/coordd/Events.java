package io.github.coordd;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Calls the hook in order, on a thread of its own, so that it delays no renewal. */
final class Events {
  static final int MAX_QUEUED = 10_000;

  private final Clock clock;
  private final Log log;
  private final Consumer<Event> hook;
  private final Executor thread = Loop.serialExecutor("coordd-events", MAX_QUEUED);
  private boolean hasDropped;

  /** The hook may be null. */
  Events(Clock clock, Log log, Consumer<Event> hook) {
    this.clock = clock;
    this.log = log;
    this.hook = hook;
  }

  /** Reports what has ended now, and has begun at {@code since}. The error may be null. */
  void report(Event.Kind kind, Claim claim, long since, Supplier<CoorddException> error) {
    if (hook == null) {
      return;
    }
    var duration = Duration.ofMillis(clock.now() - since);
    var delivered = new CompletableFuture<Void>();
    try {
      thread.execute(() -> {
        try {
          hook.accept(new Event(kind, claim.names(), duration, error == null ? null : error.get()));
        } catch (Throwable e) { // Other languages of the JVM also throw checked exceptions.
          Log.warnNow("the hook of the Locker has failed", e);
        } finally {
          delivered.complete(null);
        }
      });
      Exit.delayFor(delivered);
    } catch (RejectedExecutionException _) {
      if (!hasDropped) {
        log.warn("the hook of the Locker is too slow, so events are dropped");
      }
      hasDropped = true;
    } catch (OutOfMemoryError _) {
      // The event stays queued until a thread can be started.
    }
  }
}
