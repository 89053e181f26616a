package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Answers the commands of a {@link FakeLocker} in memory, on the engine's thread. It relies on the
 * rule that a session has one acquire, and uses one ID for both.
 */
final class FakeCluster implements Connector {
  private static final String EXCLUSIVE = "exclusive";
  private static final String SHARED = "shared";
  private static final String DONE = "DONE the run has succeeded";
  private static final Set<String> FLAGS = Set.of("SHARED", "ASYNC", "CLOSE", "HOLD");

  /** A session, and its place in a queue or its hold. */
  private static final class Entry {
    String id;
    String client;
    long ttlMs;

    /** It is 0 once the session has ended. */
    long deadline;

    List<String> names = List.of();
    String mode = EXCLUSIVE;
    long limit;
    int permits = 1;
    long atLeastMs;
    long maxHoldMs;
    String meta = "";
    FakeLink subscriber;

    /** It is null for a plain lock. */
    FakeJobs.Run run;

    /** It is 0 before the grant. */
    long token;

    long grantedAt;

    long until() {
      return token == 0 || maxHoldMs == 0 ? Loop.NEVER : grantedAt + maxHoldMs;
    }

    /** Returns when the hold or the wait ends. */
    long end() {
      return Math.min(deadline, until());
    }

    /** Returns when the names become free. */
    long freeAt() {
      return token == 0 ? end() : Math.max(end(), grantedAt + atLeastMs);
    }
  }

  private final Engine engine;
  private final Loop.Timer timer;
  private final FakeJobs jobs = new FakeJobs();
  private final Map<String, FakePool> pools = new ConcurrentHashMap<>();
  private final Map<String, Entry> entries = new LinkedHashMap<>();

  /** The holders and the waiters of each name that is in use, in the order of their arrival. */
  private final Map<String, Set<Entry>> queues = new HashMap<>();

  private volatile boolean isAvailable = true;
  private long now;
  private long lastId;
  private long lastToken;

  FakeCluster(Engine engine) {
    this.engine = engine;
    timer = engine.loop.new Timer(this::advance);
  }

  @Override
  public long prepare() {
    return 0;
  }

  @Override
  public Runnable connect(Client client) {
    client.onConnected(new FakeLink(client));
    return () -> {};
  }

  @Override
  public long idleMs() {
    return 0; // The thread of a test's Locker should end with its last block.
  }

  /** Runs commands or a control at the current time. */
  void apply(Runnable change) {
    advance();
    change.run();
    advance();
  }

  void take(String name) {
    require(!queues.containsKey(name), name, "is in use");
    Entry other = open("other", 0);
    other.deadline = Loop.NEVER;
    other.names = List.of(name);
    enqueue(other);
    grant(other);
  }

  void release(String name) {
    List<Entry> taken = holders(name).stream().filter(one -> one.deadline == Loop.NEVER).toList();
    require(!taken.isEmpty(), name, "has not been taken");
    taken.forEach(this::remove);
  }

  void lose(String name) {
    require(holders(name).stream().anyMatch(one -> one.deadline != Loop.NEVER), name,
        "is not held by this Locker");
    queue(name).stream().filter(one -> one.token != 0).toList().forEach(this::remove);
    engine.forEachCall(call -> { // A real cluster would report the loss only at the next renewal.
      if (call instanceof Session session && !entries.containsKey(session.id)) {
        session.lose(Session.FORCED);
      }
    });
  }

  FakePool pool(String name) {
    return pools.computeIfAbsent(name, _ -> new FakePool(name, () -> ++lastToken));
  }

  /** Reports whether a worker has a partition, or is about to get it. Any thread may call it. */
  boolean isPromised(String pool, long number) {
    return isAvailable && !engine.isClosed && pool(pool).promised.contains(number);
  }

  void setAvailable(boolean available) {
    isAvailable = available;
    engine.retryNow();
  }

  private static void require(boolean isValid, String name, String problem) {
    if (!isValid) {
      throw new IllegalStateException("'" + name + "' " + problem);
    }
  }

  /** Ends what has expired, and serves the queues. Only waiters need the timer. */
  private void advance() {
    now = engine.clock.now();
    entries.values().stream().filter(one -> one.freeAt() <= now).toList().forEach(this::remove);
    for (Entry entry : List.copyOf(entries.values())) {
      if (entry.token == 0 && entry.run != null && isDone(entry.run)) {
        remove(entry);
        entry.subscriber.push(List.of("refused", entry.names.getFirst(), entry.id, DONE));
      }
    }
    pools.values().forEach(pool -> pool.advance(entries::containsKey));
    boolean hasWaiters = false;
    long next = Loop.NEVER;
    for (Entry entry : entries.values()) {
      if (entry.token == 0 && !entry.names.isEmpty() && isAvailable && isNext(entry)) {
        grant(entry);
        entry.subscriber.push(List.of("granted", entry.names.getFirst(), entry.id, state(entry)));
      }
      hasWaiters |= entry.token == 0 && !entry.names.isEmpty();
      next = Math.min(next, entry.freeAt());
    }
    timer.set(hasWaiters ? next : Loop.NEVER);
  }

  private Object execute(List<Object> command, FakeLink link) {
    String verb = command.getFirst().toString();
    if (!isAvailable && !verb.equals("SESSION.CLOSE")) { // A test should not wait for a close.
      // A renewal is repeated after LOADING, and a call fails at once after LIMIT.
      return new ReplyError((verb.equals("SESSION.RENEW") ? "LOADING" : "LIMIT")
          + " the FakeLocker is unavailable");
    }
    Entry entry = entries.get(command.get(verb.equals("LOCK.AWAIT") ? 2 : 1));
    return switch (verb) {
      case "SESSION.OPEN" -> state(open(engine.clientName, (Long) command.get(2)));
      case "SESSION.RENEW" -> {
        if (entry != null && entry.end() > now) {
          entry.deadline = now + entry.ttlMs;
        }
        yield state(entry);
      }
      case "SESSION.CLOSE" -> {
        if (entry != null) {
          entry.deadline = 0;
        }
        yield "OK";
      }
      case "LOCK.AWAIT" -> state(entry);
      case "LOCK.INFO" -> info(command.get(1).toString());
      case "POOL.JOIN", "POOL.SYNC", "POOL.WATCH", "POOL.TABLE" ->
          pool(command.get(1).toString()).execute(command, link::push);
      case "JOB.DONE" -> {
        Map<Object, Object> options = options(command, 3);
        jobs.mark(FakeJobs.Run.of(command.get(1), options, now), now);
        yield options.containsKey("HOLD")
            ? "OK" : execute(List.of("SESSION.CLOSE", options.get("SESSION")), link);
      }
      default -> acquire(command, link);
    };
  }

  private Entry open(String client, long ttlMs) {
    var entry = new Entry();
    entry.id = ++lastId + "-0";
    entry.client = client;
    entry.ttlMs = ttlMs;
    entry.deadline = now + ttlMs;
    entries.put(entry.id, entry);
    return entry;
  }

  private static Map<Object, Object> options(List<Object> command, int from) {
    Map<Object, Object> options = new HashMap<>();
    for (var words = command.listIterator(from); words.hasNext(); ) {
      Object option = words.next();
      options.put(option, FLAGS.contains(option) ? "" : words.next());
      if (option.equals("SESSION")) {
        words.next(); // the secret
      }
    }
    return options;
  }

  private Object acquire(List<Object> command, FakeLink link) {
    boolean isMulti = command.getFirst().equals("LOCK.MACQUIRE");
    boolean isPermit = command.getFirst().equals("SEMAPHORE.ACQUIRE");
    int namesEnd = isMulti ? 2 + (Integer) command.get(1) : 2;
    Map<Object, Object> options = options(command, isPermit ? 3 : namesEnd);
    Entry entry = entries.get(options.get("SESSION"));
    if (entry == null || entry.end() <= now || entry.token != 0) {
      return state(entry);
    }
    entry.names = command.subList(isMulti ? 2 : 1, namesEnd).stream().map(String::valueOf).toList();
    entry.mode = isPermit ? "semaphore" : options.containsKey("SHARED") ? SHARED : EXCLUSIVE;
    entry.limit = isPermit ? (Integer) command.get(2) : 0;
    entry.permits = (Integer) options.getOrDefault("PERMITS", 1);
    entry.atLeastMs = (Long) options.getOrDefault("ATLEAST", 0L);
    entry.maxHoldMs = (Long) options.getOrDefault("MAXHOLD", 0L);
    entry.meta = options.getOrDefault("META", "").toString();
    entry.subscriber = link;
    entry.run = FakeJobs.Run.of(command.get(1), options, now);
    ReplyError refusal = refusal(entry, options.containsKey("WAIT"));
    if (refusal != null) {
      remove(entry);
      return refusal;
    }
    enqueue(entry);
    if (isNext(entry)) {
      grant(entry);
    }
    return state(entry);
  }

  private ReplyError refusal(Entry entry, boolean waits) {
    for (String name : entry.names) {
      if (name.startsWith("coordd:")) {
        return new ReplyError("ERR names that begin with coordd: are reserved");
      } else if (queue(name).stream().limit(1).anyMatch(other -> other.limit != entry.limit)) {
        return new ReplyError("CONFLICT '" + name + "' is in use with another mode or limit");
      }
    }
    if (entry.run != null && isDone(entry.run)) {
      return new ReplyError(DONE);
    } else if (entry.run != null && entry.run.isTooOld(now)) {
      return new ReplyError("ERR the call is older than keep plus half its period");
    } else if (waits || isNext(entry)) {
      return null;
    }
    String details = entry.names.stream().flatMap(name -> holders(name).stream()).findFirst()
        .map(holder -> ",\"session\":\"%s\",\"client\":\"%s\""
            .formatted(holder.id, holder.client.replace("\\", "\\\\").replace("\"", "\\\"")
                .replace("{", "\\u007b")))
        .orElse("");
    return new ReplyError("HELD the lock is taken {\"name\":\"\"" + details + "}");
  }

  /** Reports whether all who came earlier have been granted, and leave room for this entry. */
  private boolean isNext(Entry entry) {
    for (String name : entry.names) {
      int used = entry.permits;
      for (Entry other : queue(name)) {
        if (other == entry) {
          break;
        }
        used += other.permits;
        boolean fits =
            entry.mode.equals(SHARED) && other.mode.equals(SHARED) || used <= entry.limit;
        if (other.token == 0 || !fits) {
          return false;
        }
      }
    }
    return true;
  }

  private void grant(Entry entry) {
    Entry first = queue(entry.names.getFirst()).iterator().next();
    entry.token = entry.mode.equals(SHARED) && first != entry ? first.token : ++lastToken;
    entry.grantedAt = now;
  }

  private void enqueue(Entry entry) {
    for (String name : entry.names) {
      queues.computeIfAbsent(name, unused -> new LinkedHashSet<>()).add(entry);
    }
  }

  private void remove(Entry entry) {
    entries.remove(entry.id);
    for (String name : entry.names) {
      queues.computeIfPresent(name,
          (unused, queue) -> queue.remove(entry) && queue.isEmpty() ? null : queue);
    }
  }

  private Collection<Entry> queue(String name) {
    return queues.getOrDefault(name, Set.of());
  }

  /** A lock with the name of a mark is a mark too. */
  private boolean isDone(FakeJobs.Run run) {
    return jobs.isDone(run, now) || run.periodMs() == 0 && !queue(run.name()).isEmpty();
  }

  private List<Entry> holders(String name) {
    return queue(name).stream().filter(one -> one.token != 0 && one.end() > now).toList();
  }

  /** Returns the fields of all replies about a session, its place and its grant. */
  private Object state(Entry entry) {
    if (entry == null || entry.end() <= now) {
      return new ReplyError("NOSESSION the session has ended");
    }
    return Map.of("session", entry.id, "secret", "", "now_ms", now, "deadline_ms", entry.deadline,
        "losses_total", 0L, "waiter", entry.id, "until_ms", entry.until(),
        "began_ms", entry.run == null ? 0 : entry.run.beganMs(),
        entry.token == 0 ? "queued" : "token", Math.max(entry.token, 1));
  }

  private Object info(String name) {
    List<Object> holders = new ArrayList<>();
    for (Entry holder : holders(name)) {
      holders.add(Map.of("client", holder.client, "token", holder.token, "meta", holder.meta));
    }
    boolean isReserved = queue(name).stream().anyMatch(one -> one.token != 0);
    return Map.of("state", !holders.isEmpty() ? "held" : isReserved ? "reserved" : "free",
        "holders", holders);
  }

  /** It replies in a later turn of the loop, as a socket does. */
  private final class FakeLink implements Link {
    private final Client client;
    private boolean isOpen = true;

    FakeLink(Client client) {
      this.client = client;
    }

    @Override
    public void send(List<List<Object>> commands) {
      engine.loop.post(() -> apply(() -> {
        for (int i = 0; i < commands.size() && isOpen; i++) {
          client.onReply(execute(commands.get(i), this));
        }
      }));
    }

    @Override
    public void close(boolean keepWaits) {
      isOpen = false;
    }

    void push(List<Object> items) {
      if (isOpen) {
        client.onPush(new Push(items));
      }
    }
  }
}
