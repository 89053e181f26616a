package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;

/** Sends requests in batches on one connection, and repeats them until they are answered. */
final class Pipeline implements Connection.Listener {
  private static final int MAX_BATCH = 128;

  /** After this much silence, a connection with waits checks its node. */
  private static final long PROBE_MS = 500;

  /** This is long enough for a load balancer to choose another node. */
  private static final long REFUSAL_MS = 1000;

  interface Request {
    /** Returns the command to send now, or null if the request is not needed any more. */
    List<Object> command();

    /** Takes a reply. False means that the request must be repeated at another node. */
    boolean handle(List<Object> command, Object reply, long sentAt);

    /** Submits the request again if it still needs the answer to this command. */
    void repeat(List<Object> command);
  }

  private record Sent(Request request, List<Object> command) {}

  final boolean renews;

  /** The keys are waiter IDs. */
  final Map<String, Hold> waits = new LinkedHashMap<>();

  /** Counts the holds that wait here, or may do so once their acquire is answered. */
  int acquires;

  Link connection;

  /** Why the last attempt failed, or "" if it did not. */
  volatile String problem = "";

  private final Engine engine;
  private final Nodes nodes;
  private final Clock clock;
  private final Loop.Timer timer;
  private final Set<Request> queue = new LinkedHashSet<>();

  /** Opens wait for all other requests, so that a backlog has no sessions that could expire. */
  private final Set<Request> opens = new LinkedHashSet<>();

  private final Queue<Sent> batch = new ArrayDeque<>();

  /** A reply in the batch after which the node is left. */
  private ReplyError refusal;

  private Dial dial;
  private int failures;
  private int discoveries;
  private long sentAt;
  private long usedAt;
  private long retryAt;
  private long refusedSince = Loop.NEVER;

  Pipeline(Engine engine, boolean renews) {
    this.engine = engine;
    this.renews = renews;
    nodes = engine.nodes;
    clock = engine.loop.clock;
    timer = engine.loop.new Timer(() -> {}); // A flush follows every timer.
  }

  void submit(Request request, boolean isOpen) {
    (isOpen ? opens : queue).add(request);
  }

  void withdraw(Request request) {
    queue.remove(request);
    opens.remove(request);
  }

  boolean isNeeded() {
    return renews ? engine.isBusy() : queue.size() + opens.size() + waits.size() > 0;
  }

  /** Connects, or sends the next batch, if that is due. */
  void flush() {
    if (!batch.isEmpty() || dial != null) {
      return;
    }
    long now = clock.now();
    if (connection != null) {
      send(now);
    } else if (!isNeeded()) {
      refusedSince = Loop.NEVER;
    } else {
      long due = now < retryAt && discoveries == nodes.discoveries ? retryAt
          : engine.fake == null ? nodes.resolve() : now;
      if (now < due) {
        timer.set(due);
      } else if (engine.fake != null) {
        onConnected(engine.fake.connect(this));
        send(now);
      } else {
        dial = new Dial(nodes, this);
        dial.tryNext();
      }
    }
  }

  void onConnected(Link opened) {
    connection = opened;
    dial = null;
    usedAt = clock.now();
    refusedSince = Loop.NEVER;
    if (renews) {
      engine.onRenewalsConnected();
    }
  }

  /** The error is a refusal if most endpoints have refused the client. */
  void onDialFailed(NodeError error) {
    dial = null;
    pause(error);
    long now = clock.now();
    refusedSince = error instanceof NodeError.Refused ? Math.min(refusedSince, now) : Loop.NEVER;
    if (now - REFUSAL_MS >= refusedSince) {
      refusedSince = Loop.NEVER;
      engine.onRefused(error);
    }
  }

  @Override
  public Timeout timeout() {
    return nodes.replyTimeout;
  }

  @Override
  public void onReply(Object reply, long waitedMs) {
    nodes.replyTimeout.observe(waitedMs);
    Sent sent = batch.element();
    if (!sent.request.handle(sent.command, reply, sentAt)) {
      refusal = Replies.asError(reply);
      sent.request.repeat(sent.command);
    }
    batch.remove();
    if (batch.isEmpty() && refusal != null) {
      disconnect(new NodeError(refusal.text()), true);
    } else if (batch.isEmpty()) {
      usedAt = clock.now();
      failures = 0;
      problem = "";
    }
  }

  @Override
  public void onPush(Push push) {
    List<Object> items = push.items();
    Hold wait = items.size() == 4 ? waits.get(items.get(2)) : null;
    if (wait != null && items.get(0).equals("granted")) {
      wait.handleOutcome(items.get(3));
    } else if (wait != null && items.get(0).equals("refused")) {
      wait.handleOutcome(new ReplyError(items.get(3).toString()));
    }
  }

  @Override
  public void onFailure(NodeError error) {
    // A node also closes idle connections, so a broken one is no reason to leave it.
    disconnect(error, error instanceof NodeError.Silent || error instanceof NodeError.Refused);
  }

  /** Begins again with a new connection. */
  void reset(NodeError error) {
    if (dial != null) {
      dial.cancel();
      dial = null;
    }
    disconnect(error, false);
  }

  private void send(long now) {
    // A node that has stopped sends no push, so one wait asks on behalf of all.
    if (!waits.isEmpty() && now >= usedAt + PROBE_MS) {
      submit(waits.values().iterator().next(), false);
    }
    for (Set<Request> source : List.of(queue, opens)) {
      for (var each = source.iterator(); each.hasNext() && batch.size() < MAX_BATCH; ) {
        Request request = each.next();
        each.remove();
        List<Object> command = request.command();
        if (command != null) {
          batch.add(new Sent(request, command));
        }
      }
    }
    if (!batch.isEmpty()) {
      sentAt = now;
      connection.send(batch.stream().map(Sent::command).toList());
    } else if (!waits.isEmpty()) {
      timer.set(usedAt + PROBE_MS);
    } else if (isNeeded()) {
      timer.set(Loop.NEVER);
    } else if (now < usedAt + engine.idleMs()) {
      timer.set(usedAt + engine.idleMs());
    } else {
      timer.set(Loop.NEVER);
      close(false);
    }
  }

  private void close(boolean keepWaits) {
    if (connection != null) {
      nodes.connections.remove(connection);
      connection.close(keepWaits);
      connection = null;
    }
  }

  private void disconnect(NodeError error, boolean leave) {
    final Link failed = connection;
    refusal = null;
    close(!renews);
    pause(error);
    for (Sent sent; (sent = batch.poll()) != null; ) {
      sent.request.repeat(sent.command);
    }
    waits.values().forEach(Hold::resubscribe);
    if (leave && failed instanceof Connection toNode) {
      nodes.leave(toNode, error);
    }
  }

  private void pause(NodeError error) {
    problem = error.getMessage();
    discoveries = nodes.discoveries;
    retryAt = clock.now() + Timeout.pauseAfter(++failures);
    timer.set(retryAt);
  }
}
