package io.github.coordd;

/**
 * Starts the threads of users' code. They keep no JVM alive, and get the class loader and the
 * inheritable thread-local variables of the thread that starts them.
 */
final class Threads {
  private Threads() {}

  /** Returns a platform thread, which is preempted, unless the system has none left. */
  static Thread startPlatform(String name, Runnable task) {
    try {
      return Thread.ofPlatform().daemon().name(name).start(task);
    } catch (OutOfMemoryError _) {
      return startVirtual(name, task);
    }
  }

  static Thread startVirtual(String name, Runnable task) {
    return Thread.ofVirtual().name(name).start(task);
  }
}
