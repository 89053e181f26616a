package io.github.coordd;

import java.io.IOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.Comparator;
import java.util.Queue;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The thread of a {@link Locker}, with its sockets and timers. It runs only while there are any.
 * Other threads may only post changes.
 */
final class Loop {
  static final long NEVER = Long.MAX_VALUE;

  /** A sleep does not count suspended time, so longer ones are split. */
  private static final long TICK_MS = 500;

  private static final long ERROR_PAUSE_NANOS = 50_000_000;

  interface Owner {
    /** Sends what has become due. */
    void flush();

    void recover(Throwable error);
  }

  final Clock clock;
  private final Owner owner;
  private final Queue<Runnable> inbox = new ConcurrentLinkedQueue<>();
  private final TreeSet<Timer> timers = new TreeSet<>(
      Comparator.<Timer>comparingLong(timer -> timer.due).thenComparingLong(timer -> timer.order));
  private long timersMade;

  /** It is null while the thread does not run. */
  private volatile Selector selector;

  private volatile boolean isSleeping;

  Loop(Clock clock, Owner owner) {
    this.clock = clock;
    this.owner = owner;
  }

  /** Runs a change on the thread. It throws if the thread is needed and cannot be started. */
  void post(Runnable change) {
    inbox.add(change);
    Selector current = selector;
    if (current == null) {
      start(change);
    } else if (isSleeping) {
      current.wakeup();
    }
  }

  /** Is like {@link #post}, for a change whose caller must not fail. */
  void tryToPost(Runnable change) {
    try {
      post(change);
    } catch (UnavailableException _) {
      // Without its thread, the engine has no session and no timer.
    }
  }

  SelectionKey register(SocketChannel channel, int events, Runnable onReady) throws IOException {
    return channel.register(selector, events, onReady);
  }

  /** Returns a thread that inherits no thread-local variable, and keeps no JVM alive. */
  static Thread daemon(Runnable work, String name) {
    var thread = new Thread(null, work, name, 0, false);
    thread.setDaemon(true);
    return thread;
  }

  /** Returns an executor that runs tasks in order, on a daemon thread that ends when idle. */
  static Executor serialExecutor(String name, int maxQueued) {
    return new ThreadPoolExecutor(0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(maxQueued),
        work -> daemon(work, name));
  }

  private synchronized void start(Runnable change) {
    if (selector != null) {
      selector.wakeup();
      return;
    }
    try {
      Selector opened = Selector.open();
      daemon(() -> run(opened), "coordd").start();
      selector = opened;
    } catch (IOException | OutOfMemoryError e) {
      inbox.remove(change);
      throw new UnavailableException("cannot start the thread of the Locker: " + e);
    }
  }

  private void run(Selector opened) {
    synchronized (this) { // This waits for the end of start, and for that of the last thread.
      selector = opened;
    }
    try (opened) {
      Throwable failure = null;
      do {
        try {
          turn(opened);
        } catch (IOException | RuntimeException | Error e) {
          failure = e;
        }
        if (failure != null) {
          failure = tryToRecover(failure);
          LockSupport.parkNanos(ERROR_PAUSE_NANOS);
        }
      } while (failure != null || !timers.isEmpty() || !opened.keys().isEmpty() || !tryToEnd());
    } catch (IOException _) {
      // Only the close has failed.
    }
  }

  /** Returns the error of a recovery that must be repeated, as it must while memory is short. */
  private Throwable tryToRecover(Throwable failure) {
    try {
      owner.recover(failure);
      return null;
    } catch (RuntimeException | Error e) {
      return e;
    }
  }

  private synchronized boolean tryToEnd() {
    Selector current = selector;
    selector = null;
    if (!inbox.isEmpty()) { // A post that has seen the selector relies on this thread.
      selector = current;
    }
    return selector == null;
  }

  private void turn(Selector opened) throws IOException {
    final long began = clock.now();
    long sleepMs = timers.isEmpty() ? TICK_MS : Math.min(timers.first().due - began, TICK_MS);
    Thread.interrupted(); // An interrupt would end every sleep at once.
    isSleeping = true;
    if (sleepMs > 0 && inbox.isEmpty()) {
      opened.select(sleepMs);
    } else {
      opened.selectNow();
    }
    isSleeping = false;
    for (var ready = opened.selectedKeys().iterator(); ready.hasNext(); ) {
      SelectionKey key = ready.next();
      ready.remove();
      ((Runnable) key.attachment()).run();
    }
    for (int left = inbox.size(); left > 0; left--) {
      inbox.remove().run();
    }
    // A timer fires only if the sockets were read after its time, so that a reply that has arrived
    // while the process was paused is in time.
    while (!timers.isEmpty() && timers.first().due <= began) {
      Timer timer = timers.first();
      timer.set(NEVER);
      timer.call.run();
    }
    owner.flush();
  }

  /** Calls a function at a time of the clock. */
  final class Timer {
    private final Runnable call;
    private final long order = timersMade++;
    private long due = NEVER;

    Timer(Runnable call) {
      this.call = call;
    }

    /** Replaces the time. */
    void set(long time) {
      if (time != due) {
        timers.remove(this);
        due = time;
        if (time != NEVER) {
          timers.add(this);
        }
      }
    }
  }
}
