package io.github.coordd;

import io.github.coordd.Request.Kind;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.TreeSet;

/**
 * The requests that a pipeline has not sent yet. Each kind has a queue, and the queues take turns
 * by their shares, so that no kind starves another.
 */
final class Backlog {
  private static final List<Kind> TURNS = Arrays.stream(Kind.values())
      .flatMap(kind -> Collections.nCopies(kind.share, kind).stream()).toList();

  /** It copies the deadline, because that of the request may change while it is queued. */
  private record Entry(Request request, Kind kind, long deadline, long order, long queuedAt) {}

  private final Map<Kind, SequencedSet<Entry>> queues = new EnumMap<>(Kind.class);
  private final Map<Request, Entry> entries = new HashMap<>();
  private long added;
  private int turn;

  Backlog() {
    for (Kind kind : Kind.values()) {
      queues.put(kind, new LinkedHashSet<>());
    }
    queues.put(Kind.RENEWAL,
        new TreeSet<>(Comparator.comparingLong(Entry::deadline).thenComparingLong(Entry::order)));
  }

  /** A request that is already queued keeps its place. */
  void add(Request request, long now) {
    var entry = new Entry(request, request.kind(), request.deadline(), added++, now);
    if (entries.putIfAbsent(request, entry) == null) {
      queues.get(entry.kind).add(entry);
    }
  }

  /** Reports whether the request was queued. */
  boolean remove(Request request) {
    Entry entry = entries.remove(request);
    return entry != null && queues.get(entry.kind).remove(entry);
  }

  /** Removes and returns the request whose turn it is, or null if there is none. */
  Request poll(boolean includesOpens) {
    for (int left = TURNS.size(); left > 0 && !entries.isEmpty(); left--) {
      Kind kind = TURNS.get(turn);
      turn = (turn + 1) % TURNS.size();
      if (size(kind) > 0 && (includesOpens || kind != Kind.OPEN)) {
        Request request = queues.get(kind).removeFirst().request;
        entries.remove(request);
        return request;
      }
    }
    return null;
  }

  /** Undoes the turn of the last poll, or a queue with many late requests would send none. */
  void repeatTurn() {
    turn = Math.floorMod(turn - 1, TURNS.size());
  }

  /** Returns when a request was queued, or NEVER if it is not queued. */
  long queuedAt(Request request) {
    Entry entry = entries.get(request);
    return entry == null ? Loop.NEVER : entry.queuedAt;
  }

  int size() {
    return entries.size();
  }

  int size(Kind kind) {
    return queues.get(kind).size();
  }
}
