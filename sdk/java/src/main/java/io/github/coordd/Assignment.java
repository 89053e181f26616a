package io.github.coordd;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The partitions of one membership, and its reports about them. Any thread may call {@link #get},
 * {@link #isUsedBy} and {@link #isHeldOnlyByExit}. The other methods run on the engine's thread.
 */
final class Assignment {
  private static final long PACED_LEAVE_MS = 2000;
  private static final long OVERDUE_MS = 10_000;
  private static final int NUMBERS_IN_MESSAGE = 16;

  /** The number of the latest report. */
  long reports;

  private final Engine engine;
  private final String pool;
  private final Session session;
  private final Consumer<Ownership> onAssigned;
  private final Runnable onStopped;
  private final Map<Integer, Ownership> owned = new ConcurrentHashMap<>();

  /** The tokens whose work has stopped, until the cluster no longer lists them. */
  private final Map<Integer, Long> released = new HashMap<>();

  /** When each partition that must move becomes overdue, until it has been logged or released. */
  private final SequencedMap<Ownership, Long> overdueAt = new LinkedHashMap<>();

  private final Loop.Timer overdueTimer;
  private final Loop.Timer leaveTimer;
  private long moveAllAt = Loop.NEVER;
  private List<Object> reportedFlags = List.of();
  private boolean hasNewRelease;

  Assignment(Engine engine, String pool, Session session, Consumer<Ownership> onAssigned,
      Runnable onStopped) {
    this.engine = engine;
    this.pool = pool;
    this.session = session;
    this.onAssigned = onAssigned;
    this.onStopped = onStopped;
    overdueTimer = engine.loop.new Timer(this::logOverdue);
    leaveTimer = engine.loop.new Timer(this::moveAll);
  }

  /** Returns null if the partition is not owned. */
  Ownership get(int number) {
    return owned.get(number);
  }

  boolean isUsedBy(Thread thread) {
    return owned.values().stream().anyMatch(one -> one.isUsedBy(thread));
  }

  boolean isHeldOnlyByExit() {
    return !owned.isEmpty() && owned.values().stream().allMatch(Ownership::isHeldByExit);
  }

  boolean isEmpty() {
    return owned.isEmpty();
  }

  /** Takes a reply to POOL.SYNC. Returns whether it has released a partition that had no work. */
  boolean apply(Object reply, boolean isLeaving) {
    Map<Integer, Long> tokens = new HashMap<>();
    List<?> pairs = Replies.list(reply, "owned");
    for (int i = 0; i < pairs.size(); i += 2) {
      tokens.put(((Long) pairs.get(i)).intValue(), (Long) pairs.get(i + 1));
    }
    Set<Object> draining = new HashSet<>(Replies.list(reply, "draining"));
    released.entrySet().retainAll(tokens.entrySet());
    for (Ownership one : owned.values()) {
      if (tokens.getOrDefault(one.number, 0L) != one.token) {
        one.lose("the cluster has taken it away");
      } else if (draining.contains((long) one.number)) {
        move(one);
      }
    }
    tokens.forEach((number, token) -> {
      // A new token waits for the work of the former one, whose end leads to a further reply.
      if (owned.containsKey(number) || released.containsKey(number)) {
        return;
      } else if (isLeaving || draining.contains((long) number)) {
        release(number, token);
        return;
      }
      var one = new Ownership(pool, number, token, session, engine.clock,
          stopped -> engine.loop.post(() -> remove(stopped)));
      owned.put(number, one);
      onAssigned.accept(one);
    });
    if ("leaving".equals(Replies.text(reply, "state"))) {
      // The cluster moves a few partitions at a time, which only a warm-up is worth waiting for.
      moveAllAt = Math.min(moveAllAt, engine.clock.now() + PACED_LEAVE_MS);
      boolean hasNoWarmUp = Long.valueOf(0).equals(Replies.integer(reply, "warmup_ms"));
      leaveTimer.set(hasNoWarmUp && !owned.isEmpty() ? moveAllAt : Loop.NEVER);
    }
    return hasNewRelease;
  }

  void moveAll() {
    owned.values().forEach(this::move);
  }

  void loseAll(String reason) {
    owned.values().forEach(one -> one.lose(reason));
  }

  long failing() {
    long now = engine.clock.now();
    return owned.values().stream().filter(one -> one.failingUntil > now).count();
  }

  /** Returns the whole report, which gets a new number if it has news. */
  List<Object> report(List<Object> flags) {
    if (hasNewRelease || !flags.equals(reportedFlags)) {
      reports++;
    }
    hasNewRelease = false;
    reportedFlags = flags;
    List<Object> words = new ArrayList<>(List.of("REPORT", reports));
    words.addAll(flags);
    words.addAll(released.isEmpty() ? List.of() : List.of("RELEASED", released.size()));
    released.forEach((number, token) -> words.addAll(List.of(number, token)));
    return words;
  }

  private void move(Ownership one) {
    if (!one.isMoving()) {
      overdueAt.put(one, engine.clock.now() + OVERDUE_MS);
      scheduleOverdue();
      one.stop();
    }
  }

  private void scheduleOverdue() {
    overdueTimer.set(overdueAt.isEmpty() ? Loop.NEVER : overdueAt.firstEntry().getValue());
  }

  private void logOverdue() {
    List<String> awaited = owned.values().stream().filter(Ownership::isMoving)
        .map(one -> one.number).sorted().map(String::valueOf).toList();
    int more = awaited.size() - NUMBERS_IN_MESSAGE;
    engine.log.warn("the worker of the pool '" + pool + "' still waits for the work of these "
        + "partitions, which must move: "
        + String.join(", ", more > 0 ? awaited.subList(0, NUMBERS_IN_MESSAGE) : awaited)
        + (more > 0 ? " and " + more + " more" : ""));
    long now = engine.clock.now();
    overdueAt.values().removeIf(time -> time <= now);
    scheduleOverdue();
  }

  private void remove(Ownership stopped) {
    stopped.lose("it has been handed over");
    owned.remove(stopped.number);
    overdueAt.remove(stopped);
    scheduleOverdue();
    if (owned.isEmpty()) {
      leaveTimer.set(Loop.NEVER);
    }
    release(stopped.number, stopped.token);
    onStopped.run();
  }

  private void release(int number, long token) {
    released.put(number, token);
    hasNewRelease = true;
  }
}
