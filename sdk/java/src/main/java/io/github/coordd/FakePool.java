package io.github.coordd;

import io.github.coordd.Resp.ReplyError;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** A pool of a {@link FakeCluster}. Its only worker owns what the test has assigned. */
final class FakePool {
  /** It is 0 until the Locker has been asked for the pool. */
  int partitions;

  /** What has been assigned since the last worker began to leave. Any thread may read it. */
  final Set<Long> promised = ConcurrentHashMap.newKeySet();

  private final String name;
  private final LongSupplier tokens;
  private final Set<Long> assigned = new HashSet<>();
  private final Map<Long, Long> owned = new HashMap<>();
  private final Set<Long> draining = new HashSet<>();
  private Consumer<List<Object>> toWorker = _ -> {};
  private Consumer<List<Object>> toRouter = _ -> {};
  private Object session;
  private Object worker = "";
  private Object address = "";
  private boolean isLeaving;
  private boolean hasChanged;
  private long version = 1;

  FakePool(String name, LongSupplier tokens) {
    this.name = name;
    this.tokens = tokens;
  }

  void assign(long number) {
    Arguments.require(number >= 0 && number < (partitions == 0 ? 65_536 : partitions),
        "the pool has no such partition");
    assigned.add(number);
    promised.add(number);
  }

  void revoke(long number) {
    promised.remove(number);
    if (!assigned.remove(number)) {
      throw new IllegalStateException("'" + name + "/" + number + "' has not been assigned");
    }
    hasChanged |= owned.containsKey(number) && draining.add(number);
  }

  void lose(long number) {
    if (!draining.contains(number)) {
      revoke(number);
    }
    assigned.remove(number);
    promised.remove(number);
    release(number);
  }

  /** Ends a membership whose session has ended, makes grants, and pushes what has changed. */
  void advance(Predicate<Object> isAlive) {
    if (session != null && !isAlive.test(session)) {
      session = null;
      List.copyOf(owned.keySet()).forEach(this::release);
    }
    for (long number : session == null || isLeaving ? Set.<Long>of() : assigned) {
      if (number < partitions && !owned.containsKey(number)) {
        owned.put(number, tokens.getAsLong());
        hasChanged = true;
      }
    }
    if (hasChanged) {
      hasChanged = false;
      version++;
      toWorker.accept(List.of("sync", name, worker));
      toRouter.accept(List.of("pool", name, table()));
    }
  }

  Object execute(List<Object> command, Consumer<List<Object>> push) {
    switch (command.getFirst().toString()) {
      case "POOL.JOIN" -> {
        List.copyOf(owned.keySet()).forEach(this::release);
        worker = command.get(2);
        session = command.get(4);
        address = command.get(6).equals("ADDRESS") ? command.get(7) : "";
        isLeaving = false;
      }
      case "POOL.SYNC" -> {
        toWorker = push;
        return command.get(4).equals(session) ? sync(command.subList(6, command.size()))
            : new ReplyError("NOSESSION the session has ended");
      }
      default -> toRouter = push;
    }
    return table();
  }

  private Object sync(List<Object> report) {
    int start = report.indexOf("RELEASED");
    for (int i = start + 2; start >= 0 && i < report.size(); i += 2) {
      long number = (Integer) report.get(i);
      if (report.get(i + 1).equals(owned.get(number))) {
        release(number);
      }
    }
    if (!isLeaving && report.contains("LEAVING")) {
      isLeaving = true;
      promised.clear();
    }
    draining.addAll(isLeaving ? owned.keySet() : Set.of());
    List<Object> pairs = new ArrayList<>();
    owned.forEach((number, token) -> pairs.addAll(List.of(number, token)));
    return Map.of("incarnation", "1-0", "owned", pairs, "draining", List.copyOf(draining),
        "state", !isLeaving ? "active" : owned.isEmpty() ? "left" : "leaving");
  }

  private void release(long number) {
    hasChanged |= owned.remove(number) != null;
    draining.remove(number);
  }

  private Object table() {
    List<Object> changes = new ArrayList<>();
    owned.forEach((number, token) -> changes.addAll(List.of(number, worker, token, 1L)));
    return Map.of("incarnation", "1-0", "partitions", (long) partitions, "version", version,
        "workers", List.of(worker, "", address), "changes", changes);
  }
}
