package io.github.coordd;

import java.lang.System.Logger.Level;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.logging.LogManager;

/** The messages of an engine. They are logged on another thread, because a handler may block. */
final class Log {
  private static final System.Logger LOGGER = System.getLogger("coordd");
  private static final long FLUSH_MS = 500;

  /** Whether each level was enabled at the last message before the exit. */
  private static final Map<Level, Boolean> ENABLED = new ConcurrentHashMap<>();

  private final Executor thread = Loop.serialExecutor("coordd-log", Integer.MAX_VALUE);

  void info(String message) {
    queue(() -> write(Level.INFO, message, null));
  }

  void warn(String message) {
    queue(() -> warnNow(message, null));
  }

  /** Waits briefly for the queued messages, because the JVM may halt next. Callers use it. */
  void flush() {
    var written = new CountDownLatch(1);
    queue(written::countDown);
    Waits.uninterruptibly(written, FLUSH_MS);
  }

  /** Only threads other than the engine's may call it. The cause may be null. */
  static void warnNow(String message, Throwable cause) {
    write(Level.WARNING, message, cause);
  }

  private void queue(Runnable task) {
    try {
      thread.execute(task);
    } catch (OutOfMemoryError _) {
      // The task stays queued until a thread can be started.
    }
  }

  private static void write(Level level, String message, Throwable cause) {
    if (!Exit.isRunningHooks() || !losesHandlersAtExit()) {
      ENABLED.put(Level.INFO, LOGGER.isLoggable(Level.INFO));
      ENABLED.put(Level.WARNING, LOGGER.isLoggable(Level.WARNING));
      LOGGER.log(level, message, cause);
    } else if (ENABLED.getOrDefault(level, true)) {
      System.err.println(level + " coordd: " + message);
      if (cause != null) {
        cause.printStackTrace();
      }
    }
  }

  /** The JDK's logging removes its handlers in a shutdown hook, while a worker is leaving. */
  private static boolean losesHandlersAtExit() {
    Module backend = System.LoggerFinder.getLoggerFinder().getClass().getModule();
    return "java.logging".equals(backend.getName())
        && LogManager.getLogManager().getClass() == LogManager.class;
  }
}
