package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Keeps a copy of a pool's table, from its first use until the Locker is closed. Callers use
 * {@link #route}. The other methods run on the engine's thread.
 */
final class Router implements Call, Pipeline.Subscriber {
  private static final long POLL_MS = 2000;

  /** A node allows this many watches on a connection. */
  private static final int MAX_WATCHES = 64;

  /** The next change of the table, or the failure of the next request. */
  private static final class News {
    final CountDownLatch arrived = new CountDownLatch(1);
    Supplier<CoorddException> error;
  }

  private final Engine engine;
  private final String pool;
  private final int partitions;

  /** It is null before the first table, and while the pool does not exist. */
  private volatile Table table;

  private volatile News news = new News();
  private volatile String problem = "";

  /** It is null before the first use. */
  private volatile Pipeline pipeline;

  private Loop.Timer timer;
  private boolean isWatching;

  /** The table is of a former cluster, whose versions say nothing about those of this one. */
  private boolean isForeign;

  private int failures;

  Router(Engine engine, String pool, int partitions) {
    this.engine = engine;
    this.pool = pool;
    this.partitions = partitions;
  }

  /**
   * Waits up to {@code waitMs} for a route other than {@code former}, if any. It waits for a first
   * table for the longer of the two times.
   */
  Route route(int partition, Route former, long waitMs, long tableWaitMs)
      throws InterruptedException {
    long end = 0;
    for (boolean isFirst = true, isOver = false; ; isFirst = false) {
      News next = news; // It is read before the table, so that no change is missed.
      Table current = table;
      if (engine.isClosed) {
        throw new LockerClosedException();
      } else if (current != null && current.isParked(partition)) {
        throw new ParkedException(pool + "/" + partition);
      } else if (current != null) {
        Route route = current.route(partition);
        if (isOver || former == null || isNewer(route, former)) {
          return route;
        }
      } else if (isOver) {
        String cause = pipeline == null || !problem.isEmpty() ? problem : pipeline.problem;
        throw unavailable(cause.isEmpty() ? "no node has answered in time" : cause);
      }
      if (isFirst) {
        end = engine.clock.now() + (current == null ? Math.max(waitMs, tableWaitMs) : waitMs);
        engine.loop.post(this::ask);
      }
      isOver = !next.arrived.await(end - engine.clock.now(), TimeUnit.MILLISECONDS);
      if (!isOver && next.error != null && table == null) {
        throw next.error.get();
      }
    }
  }

  private static boolean isNewer(Route route, Route former) {
    return !route.worker().isEmpty()
        && (route.token() != former.token() || !route.incarnation().equals(former.incarnation()));
  }

  @Override
  public void fail(Supplier<CoorddException> error) {
    wakeCallers(error);
  }

  @Override
  public void onLockerClosed(Consumer<CountDownLatch> awaited) {
    timer.set(Loop.NEVER);
    pipeline.withdraw(this);
    pipeline.unwatch("pool " + pool);
    engine.remove(this);
    fail(LockerClosedException::new);
  }

  @Override
  public void onClusterChanged() {
    isForeign = true;
    resubscribe();
  }

  @Override
  public Kind kind() {
    return Kind.READ;
  }

  @Override
  public long deadline() {
    return Loop.NEVER;
  }

  @Override
  public void onDropped() {}

  @Override
  public List<Object> command() {
    List<Object> command = new ArrayList<>(List.of(isWatching ? "POOL.TABLE" : "POOL.WATCH", pool));
    if (table != null && !isForeign) {
      command.addAll(List.of("SINCE", table.version(), "INCARNATION", table.incarnation()));
    }
    return engine.isClosed ? null : command;
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    if (Replies.NODE_CODES.contains(Replies.code(reply))) {
      return false;
    } else if (engine.isClosed) {
      return true;
    } else if (Replies.text(reply, "incarnation") != null) {
      isWatching |= command.getFirst().equals("POOL.WATCH");
      apply(reply);
      return true;
    }
    ReplyError refusal = Replies.asError(reply);
    problem = refusal.text();
    timer.set(engine.clock.now() + Timeout.pauseAfter(++failures));
    if (refusal.code().equals("NOPOOL")) { // Its first worker may be about to create it.
      forget();
    } else if (Replies.LIMIT_CODES.contains(refusal.code())) {
      fail(() -> unavailable(refusal.text()));
    } else {
      fail(() -> new MisconfiguredException(refusal.text()));
    }
    return true;
  }

  @Override
  public void repeat(List<Object> command) {
    ask();
  }

  @Override
  public void onPush(Push push) {
    if (Replies.text(push.items().getLast(), "incarnation") != null) {
      apply(push.items().getLast());
    } else { // The pool has been deleted, or the node has ended the watch.
      resubscribe();
    }
  }

  @Override
  public void resubscribe() {
    isWatching = false;
    ask();
  }

  private void ask() {
    if (engine.isClosed) {
      fail(LockerClosedException::new);
      return;
    } else if (pipeline == null) {
      timer = engine.loop.new Timer(this::ask);
      pipeline = engine.pipelineWithRoom();
      pipeline.reservedSubscriptions += engine.maxSubscriptions / MAX_WATCHES;
      pipeline.watch("pool " + pool, this);
      engine.add(this);
    }
    pipeline.submit(this);
  }

  private void apply(Object update) {
    problem = "";
    failures = 0;
    timer.set(engine.clock.now() + POLL_MS);
    if (Replies.number(update, "partitions") != partitions) {
      forget();
      fail(() -> Replies.otherPartitions(update, label(), partitions));
      return;
    }
    Table next = (table == null || isForeign ? Table.empty(partitions) : table).next(update);
    if (next == null) {
      ask();
    } else if (next != table) {
      table = next;
      isForeign = false;
      wakeCallers(null);
    }
  }

  private void wakeCallers(Supplier<CoorddException> error) {
    News awaited = news;
    news = new News();
    awaited.error = error;
    awaited.arrived.countDown();
  }

  private void forget() {
    table = null;
    isWatching = false;
  }

  private UnavailableException unavailable(String cause) {
    return new UnavailableException("cannot read the table of " + label() + ": " + cause);
  }

  private String label() {
    return "the pool '" + pool + "'";
  }
}
