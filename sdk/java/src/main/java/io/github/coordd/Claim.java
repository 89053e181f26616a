package io.github.coordd;

import static io.github.coordd.Arguments.checkName;
import static io.github.coordd.Arguments.require;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;

/**
 * What to acquire. The factories check the arguments. The command lacks the options for the session
 * and the wait. The job is null unless the lock is for one.
 */
record Claim(List<String> names, List<Object> command, long waitMs, LockOptions options, Job job) {
  /** The longest names of that number still fit into the 4 MiB of a request. */
  private static final int MAX_NAMES = 1000;

  private static final int NAMES_IN_MESSAGE = 3;

  static Claim lock(Collection<String> given, Duration wait, LockOptions options) {
    require(options.weight == 0, "only a permit accepts the option weight");
    var sorted = new TreeMap<byte[], String>(Arrays::compareUnsigned);
    given.forEach(name -> sorted.putIfAbsent(checkName("name", name), name));
    List<String> names = List.copyOf(sorted.values());
    if (names.size() == 1) {
      return of(names, List.of("LOCK.ACQUIRE", names.getFirst()), wait, options);
    }
    require(!names.isEmpty() && names.size() <= MAX_NAMES, "a lock must have 1 to 1000 names");
    require(!options.shared, "a lock of several names cannot be shared");
    List<Object> words = new ArrayList<>(List.of("LOCK.MACQUIRE", names.size()));
    words.addAll(names);
    return of(names, words, wait, options);
  }

  static Claim permit(String name, int limit, Duration wait, LockOptions options) {
    checkName("name", name);
    require(!options.shared, "a permit cannot be shared");
    require(limit >= 1 && limit <= 65_535, "limit must be from 1 to 65535");
    require(options.weight <= limit, "weight must be from 1 to the limit");
    return of(List.of(name), List.of("SEMAPHORE.ACQUIRE", name, limit), wait, options);
  }

  static Claim job(String name, Job job, Duration wait, LockOptions options) {
    require(!options.shared && options.atLeastMs == 0,
        "once does not accept the options shared and atLeast");
    Claim lock = lock(List.of(name), wait, options.withoutKeep());
    List<Object> command = new ArrayList<>(lock.command);
    command.addAll(job.words());
    return new Claim(lock.names, command, lock.waitMs, lock.options, job);
  }

  private static Claim of(
      List<String> names, List<Object> words, Duration wait, LockOptions options) {
    require(options.keepMs == 0, "only once accepts the option keep");
    require(options.maxHoldMs == 0 || options.atLeastMs <= options.maxHoldMs,
        "atLeast must not be longer than maxHold");
    List<Object> command = new ArrayList<>(words);
    command.addAll(options.weight > 1 ? List.of("PERMITS", options.weight) : List.of());
    command.addAll(options.shared ? List.of("SHARED") : List.of());
    command.addAll(options.atLeastMs > 0 ? List.of("ATLEAST", options.atLeastMs) : List.of());
    command.addAll(options.maxHoldMs > 0 ? List.of("MAXHOLD", options.maxHoldMs) : List.of());
    command.addAll(options.meta.isEmpty() ? List.of() : List.of("META", options.meta));
    return new Claim(names, command, Clock.toMillis("wait", wait), options, null);
  }

  /** Names the lock in a message. */
  String label() {
    int more = names.size() - NAMES_IN_MESSAGE;
    return (names.size() == 1 ? "'" : "the lock of '")
        + String.join("', '", more > 0 ? names.subList(0, NAMES_IN_MESSAGE) : names)
        + (more > 0 ? "' and " + more + " more" : "'");
  }

  /** Returns the longest time for which one reply can make the hold safe. */
  long leaseMs() {
    return options.maxHoldMs == 0 ? options.ttlMs : Math.min(options.ttlMs, options.maxHoldMs);
  }
}
