package io.github.coordd;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * One call of {@link Pool#run}, as its callers see it. It starts the threads of a {@link Worker},
 * and waits for its end. Any thread may use it.
 */
final class Run {
  /** How long {@code leave} and {@code close} wait. Platforms usually allow 30 s for an exit. */
  static final long LEAVE_MS = 25_000;

  /** Larger pools get virtual threads, because one worker may own all partitions. */
  static final int MAX_PLATFORM_THREADS = 256;

  private static final long POLL_MS = 200;
  private static final Runnable END = () -> {};

  final WorkerOptions options;
  final Worker worker;

  private final Engine engine;
  private final String pool;
  private final int partitions;
  private final Partition.Work work;
  private final Health health;

  /** The caller starts the threads, so that they inherit its context and delay no renewal. */
  private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

  private final CountDownLatch returned = new CountDownLatch(1);
  private volatile boolean isLeaving;
  private volatile boolean hasTimedOut;

  /** The work may be null. */
  Run(Engine engine, String pool, int partitions, WorkerOptions options, Partition.Work work) {
    this.engine = engine;
    this.pool = pool;
    this.partitions = partitions;
    this.options = options;
    this.work = work;
    worker = new Worker(engine, pool, partitions, options, this::onAssigned, () -> tasks.add(END));
    health = new Health(options.healthy, result -> engine.loop.post(() -> worker.onHealth(result)),
        engine.clock, Health.Times.DEFAULT);
  }

  /** Returns when the worker has ended, or has given up on its work. */
  void await() throws InterruptedException {
    Thread checks = options.healthy == null ? null : Threads.startPlatform("coordd-health", health);
    InterruptedException interrupt = null;
    while (true) {
      try {
        Runnable task = tasks.take();
        if (task == END) {
          break;
        } else if (partitions <= MAX_PLATFORM_THREADS) {
          Threads.startPlatform("coordd-pool-" + pool, task);
        } else {
          Threads.startVirtual("coordd-pool-" + pool, task);
        }
      } catch (InterruptedException e) {
        interrupt = e;
        beginLeave();
      }
    }
    if (checks != null) {
      checks.interrupt();
    }
    engine.log.flush();
    returned.countDown();
    if (worker.error != null) {
      if (interrupt != null) {
        Thread.currentThread().interrupt();
      }
      throw worker.error.get();
    } else if (interrupt != null) {
      throw interrupt;
    }
  }

  boolean hasStarted() {
    return !isToldToLeave() && worker.isStarted();
  }

  private boolean isToldToLeave() {
    return isLeaving || engine.isClosed;
  }

  /** Reports whether the worker has left within the time. */
  boolean leave(long timeoutMs) {
    if (!worker.hasEnded) {
      beginLeave();
      if (isInsideWork()) {
        return false;
      }
    }
    return awaitEnd(timeoutMs);
  }

  /** Waits for a hand-over that {@code close} has begun, unless an earlier wait has timed out. */
  void awaitAtClose(long timeoutMs) {
    if (!hasTimedOut && !awaitEnd(timeoutMs) && returned.getCount() > 0) {
      engine.log.warn("the worker of the pool '" + pool + "' has not left when close returns; "
          + "close waits for up to " + LEAVE_MS / 1000 + " s");
      engine.log.flush();
    }
  }

  /** Reports whether this thread runs code of the worker, and so must not wait for it. */
  boolean isInsideWork() {
    Thread current = Thread.currentThread();
    return health.runsOn(current) || worker.isUsedBy(current);
  }

  private void beginLeave() {
    isLeaving = true;
    engine.loop.tryToPost(worker::leave);
  }

  private boolean awaitEnd(long timeoutMs) {
    // Work that has called System.exit waits for the shutdown hook that is waiting here. The last
    // round gives the releases of the other partitions time to reach the cluster.
    long until = System.nanoTime() / 1_000_000 + timeoutMs;
    for (boolean isLast = false; !isLast; ) {
      long leftMs = until - System.nanoTime() / 1_000_000;
      isLast = leftMs <= POLL_MS || Exit.isRunningHooks() && worker.isHeldOnlyByExit();
      isLast |= Waits.uninterruptibly(returned, Math.min(leftMs, POLL_MS));
    }
    if (!worker.hasEnded) {
      hasTimedOut = true;
      return false;
    }
    return true;
  }

  private void onAssigned(Ownership ownership) {
    if (options.load == null) {
      ownership.setState(null);
    }
    if ((work != null || options.load != null || options.save != null) && ownership.enter()) {
      tasks.add(new Runner(ownership, options, work, this::isToldToLeave));
    }
  }
}
