package io.github.coordd;

import java.lang.System.Logger.Level;
import java.util.concurrent.Executor;

/** The warnings of an engine. They are logged on another thread, because a handler may block. */
final class Log {
  /** Only threads other than the engine's may use it directly. */
  static final System.Logger LOGGER = System.getLogger("coordd");

  private final Executor thread = Loop.serialExecutor("coordd-log", Integer.MAX_VALUE);

  void warn(String message) {
    try {
      thread.execute(() -> LOGGER.log(Level.WARNING, message));
    } catch (OutOfMemoryError _) {
      // The message stays queued until a thread can be started.
    }
  }
}
