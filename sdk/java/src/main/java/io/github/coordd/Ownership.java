package io.github.coordd;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** One token of a partition, and the function and blocks that use it. Any thread may call it. */
final class Ownership {
  private static final int STOPPING = Integer.MIN_VALUE;

  final int number;
  final String name;
  final long token;
  final Clock clock;

  /** Until this time, the function counts as failing. */
  volatile long failingUntil;

  /** The thread that has begun each block, and that of the function. */
  final Map<Object, Thread> threads = new ConcurrentHashMap<>();

  private final Session session;
  private final Consumer<Ownership> onStopped;
  private final CountDownLatch moving = new CountDownLatch(1);

  private final CountDownLatch loadedOrMoving = new CountDownLatch(1);

  /** The partition must move, and has at most one user left. */
  private final CountDownLatch lastUser = new CountDownLatch(1);

  /** The number of users, with the bit STOPPING once no further one may enter. */
  private final AtomicInteger users = new AtomicInteger();

  private volatile String loss;
  private volatile Object state;
  private volatile boolean isLoaded;

  /** {@code onStopped} is called once, after {@link #stop} and the exit of the last user. */
  Ownership(String pool, int number, long token, Session session, Clock clock,
      Consumer<Ownership> onStopped) {
    name = pool + "/" + number;
    this.number = number;
    this.token = token;
    this.session = session;
    this.clock = clock;
    this.onStopped = onStopped;
  }

  /** Reports whether the caller has become a user, which delays the release until its exit. */
  boolean enter() {
    return users.getAndUpdate(count -> count < 0 ? count : count + 1) >= 0;
  }

  void exit() {
    onUsersLeft(users.decrementAndGet());
  }

  void stop() {
    int before = users.getAndUpdate(count -> count | STOPPING);
    moving.countDown();
    loadedOrMoving.countDown();
    if (before >= 0) {
      onUsersLeft(before | STOPPING);
    }
  }

  private void onUsersLeft(int count) {
    if (count == STOPPING + 1) {
      lastUser.countDown();
    } else if (count == STOPPING) {
      onStopped.accept(this);
    }
  }

  boolean isMoving() {
    return users.get() < 0;
  }

  boolean isUsedBy(Thread thread) {
    return threads.containsValue(thread);
  }

  /** Reports whether a user has called {@code System.exit}, and so will never end. */
  boolean isHeldByExit() {
    return threads.values().stream().anyMatch(Exit::isCalledBy);
  }

  /** Waits until the partition must move, and the caller is its only user. */
  void awaitOtherUsers() throws InterruptedException {
    lastUser.await();
  }

  Object state() {
    return state;
  }

  /** Lets blocks begin. */
  void setState(Object loaded) {
    state = loaded;
    isLoaded = true;
    loadedOrMoving.countDown();
  }

  /** Returns false at the timeout, and at once if the partition must move before its load. */
  boolean awaitState(long timeoutMs) throws InterruptedException {
    return isLoaded || loadedOrMoving.await(timeoutMs, TimeUnit.MILLISECONDS) && isLoaded;
  }

  void lose(String reason) {
    loss = loss == null ? reason : loss;
    stop();
  }

  boolean isLost(long now) {
    return loss != null || session.isLost(now);
  }

  void check(long marginMs) {
    long now = clock.exactNow();
    long leftMs = session.safeUntil() - now;
    if (isLost(now)) {
      throw new LockLostException(
          "'" + name + "' was lost, because " + (loss == null ? session.loss() : loss));
    } else if (leftMs <= marginMs) {
      throw new LockLostException("'" + name + "' is safe for only " + leftMs + " ms more");
    }
  }

  boolean waitMoving(long timeoutMs) throws InterruptedException {
    long now = clock.exactNow();
    long end = now + timeoutMs;
    // It also wakes at the deadline, so that the loss does not depend on the engine's thread.
    while (!isLost(now)
        && !moving.await(Math.min(end, session.safeUntil()) - now, TimeUnit.MILLISECONDS)) {
      now = clock.exactNow();
      if (now >= end) {
        return isLost(now);
      }
    }
    return true;
  }
}
