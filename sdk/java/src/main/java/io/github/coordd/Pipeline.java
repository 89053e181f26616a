package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.SequencedMap;

/** Sends requests in batches on one link, and repeats them until they are answered. */
final class Pipeline implements Connector.Client {
  static final int MAX_BATCH = 128;

  /** Dropping more in one turn of the loop could delay the renewals. */
  private static final int MAX_DROPS = 4096;

  /** In a backlog, a request needs this much time beyond twice its round trips. */
  private static final long SLACK_MS = 250;

  /** After this long without a batch, the round trip is measured anew. */
  private static final long STALE_MS = 1000;

  /** After this much silence, a link with subscribers checks its node. */
  private static final long PROBE_MS = 500;

  /** This is long enough for a load balancer to choose another node. */
  private static final long REFUSAL_MS = 1000;

  interface Owner {
    boolean needsRenewals();

    boolean holdsOpensBack();

    /** Returns how long a link, and with it the thread, outlasts its last use. */
    long idleMs();

    void onRenewalsConnected();

    /** The nodes have refused every attempt to connect for a while. */
    void onRefused(NodeError error);
  }

  /** Gets the pushes about one subject. Its command must be one that needs a working node. */
  interface Subscriber extends Request {
    void onPush(Push push);

    /** Submits a request that asks for the pushes again, because the link has been replaced. */
    void resubscribe();
  }

  private record Sent(Request request, List<Object> command) {}

  /** Counts the calls that have subscribed here, or may do so once they are answered. */
  int reservedSubscriptions;

  /** Why the last attempt failed, or "" if it did not. */
  volatile String problem = "";

  private final Connector connector;
  private final Owner owner;
  private final boolean renews;
  private final Clock clock;
  private final Loop.Timer timer;
  private final SequencedMap<String, Subscriber> subscribers = new LinkedHashMap<>();

  /** These subscribers find a silent node with requests of their own, and need no probe. */
  private final Map<String, Subscriber> watchers = new HashMap<>();

  private final Backlog backlog = new Backlog();
  private final Queue<Sent> batch = new ArrayDeque<>();
  private final long[] batchDurations = new long[3];

  /** A reply in the batch after which the node is left. */
  private ReplyError refusal;

  private Link link;
  private boolean isConnecting;
  private Runnable cancelAttempt = () -> {};
  private int failures;
  private long sentAt;
  private long answeredAt;
  private long usedAt;
  private long retryAt;
  private long refusedSince = Loop.NEVER;

  Pipeline(Loop loop, Connector connector, Owner owner, boolean renews) {
    this.connector = connector;
    this.owner = owner;
    this.renews = renews;
    clock = loop.clock;
    timer = loop.new Timer(() -> {}); // A flush follows every timer.
  }

  void submit(Request request) {
    backlog.add(request, clock.now());
  }

  /** Reports whether the request was queued. One that has been sent still gets its reply. */
  boolean withdraw(Request request) {
    return backlog.remove(request);
  }

  int queued(Request.Kind kind) {
    return backlog.size(kind);
  }

  /** Returns when a request was queued, or NEVER if it is not queued. */
  long queuedAt(Request request) {
    return backlog.queuedAt(request);
  }

  /** Reports whether the link works, and has had a batch answered after a time. */
  boolean hasWorkedSince(long time) {
    return problem.isEmpty() && answeredAt > time;
  }

  void subscribe(String subject, Subscriber subscriber) {
    subscribers.put(subject, subscriber);
  }

  void unsubscribe(String subject) {
    subscribers.remove(subject);
  }

  void watch(String subject, Subscriber watcher) {
    watchers.put(subject, watcher);
  }

  void unwatch(String subject) {
    watchers.remove(subject);
  }

  int subscriptions() {
    return subscribers.size();
  }

  boolean isConnected() {
    return link != null;
  }

  void retryNow() {
    retryAt = 0;
  }

  /** Connects, or sends the next batch, if that is due. */
  void flush() {
    if (link == null && !isConnecting) {
      connectIfDue();
    }
    if (link != null && batch.isEmpty()) {
      send();
    }
  }

  /** Begins again with a new link. */
  void reset(NodeError error) {
    if (isConnecting) {
      cancelAttempt.run();
      isConnecting = false;
    }
    disconnect(error, false);
  }

  @Override
  public boolean renews() {
    return renews;
  }

  @Override
  public boolean isNeeded() {
    return renews
        ? owner.needsRenewals() : backlog.size() + subscribers.size() + watchers.size() > 0;
  }

  @Override
  public void onConnected(Link opened) {
    link = opened;
    isConnecting = false;
    usedAt = clock.now();
    refusedSince = Loop.NEVER;
    if (renews) {
      owner.onRenewalsConnected();
    }
  }

  @Override
  public void onConnectFailed(NodeError error) {
    isConnecting = false;
    pause(error);
    long now = clock.now();
    refusedSince = error instanceof NodeError.Refused ? Math.min(refusedSince, now) : Loop.NEVER;
    if (now - REFUSAL_MS >= refusedSince) {
      refusedSince = Loop.NEVER;
      owner.onRefused(error);
    }
  }

  @Override
  public void onReply(Object reply) {
    Sent sent = batch.element();
    if (!sent.request.handle(sent.command, reply, sentAt)) {
      refusal = Replies.asError(reply);
      sent.request.repeat(sent.command);
    }
    batch.remove();
    if (batch.isEmpty() && refusal != null) {
      disconnect(new NodeError(refusal.text()), true);
    } else if (batch.isEmpty()) {
      answeredAt = clock.now();
      usedAt = answeredAt;
      System.arraycopy(batchDurations, 0, batchDurations, 1, 2);
      batchDurations[0] = answeredAt - sentAt;
      failures = 0;
      problem = "";
    }
  }

  @Override
  public void onPush(Push push) {
    String subject = Replies.subjectOf(push);
    Subscriber subscriber = subscribers.getOrDefault(subject, watchers.get(subject));
    if (subscriber != null) {
      subscriber.onPush(push);
    }
  }

  @Override
  public void onFailure(NodeError error) {
    // A node also closes idle connections, so a broken one is no reason to leave it.
    disconnect(error, error instanceof NodeError.Silent || error instanceof NodeError.Refused);
  }

  private void connectIfDue() {
    if (!isNeeded()) {
      refusedSince = Loop.NEVER;
      return;
    }
    long now = clock.now();
    long due = now < retryAt ? retryAt : connector.prepare();
    if (now < due) {
      timer.set(due);
    } else {
      isConnecting = true;
      cancelAttempt = connector.connect(this);
    }
  }

  private void send() {
    long now = clock.now();
    // A node that has stopped sends no push, so one subscriber asks on behalf of all.
    if (!subscribers.isEmpty() && now >= usedAt + PROBE_MS) {
      submit(subscribers.firstEntry().getValue());
    }
    if (fillBatch(now)) {
      timer.set(now); // More may be left to drop, and the dropped calls have sessions to close.
    } else if (batch.isEmpty()) {
      idle(now);
    }
    if (!batch.isEmpty()) {
      sentAt = now;
      link.send(batch.stream().map(Sent::command).toList());
    }
  }

  private void idle(long now) {
    if (!subscribers.isEmpty()) {
      timer.set(usedAt + PROBE_MS);
    } else if (isNeeded()) {
      timer.set(Loop.NEVER);
    } else if (now < usedAt + owner.idleMs()) {
      timer.set(usedAt + owner.idleMs());
    } else {
      timer.set(Loop.NEVER);
      close(false);
    }
  }

  /** Reports whether it has dropped a request. */
  private boolean fillBatch(long now) {
    boolean includesOpens = !owner.holdsOpensBack();
    if (now - answeredAt >= STALE_MS) {
      Arrays.fill(batchDurations, 0);
    }
    long roundTripMs = roundTripMs();
    int drops = 0;
    for (Request request; batch.size() < MAX_BATCH && drops < MAX_DROPS
        && (request = backlog.poll(includesOpens)) != null; ) {
      // Without a backlog, a late request takes no other's place, and may still be lucky.
      boolean isBacklogged = batch.size() + backlog.size() >= MAX_BATCH;
      int trips = request.kind().trips;
      if (isBacklogged && trips > 0
          && request.deadline() < now + SLACK_MS + 2 * trips * roundTripMs) {
        drops++;
        backlog.repeatTurn();
        request.onDropped();
      } else if (request.command() instanceof List<Object> command) {
        batch.add(new Sent(request, command));
      }
    }
    return drops > 0;
  }

  /** Returns the median of the last three batches, so that one slow batch drops nothing. */
  private long roundTripMs() {
    long[] sorted = batchDurations.clone();
    Arrays.sort(sorted);
    return sorted[1];
  }

  private void close(boolean willResubscribe) {
    if (link != null) {
      link.close(willResubscribe);
      link = null;
    }
  }

  private void disconnect(NodeError error, boolean leavesNode) {
    final Link failed = link;
    refusal = null;
    close(!renews);
    pause(error);
    for (Sent sent; (sent = batch.poll()) != null; ) {
      sent.request.repeat(sent.command);
    }
    subscribers.values().forEach(Subscriber::resubscribe);
    watchers.values().forEach(Subscriber::resubscribe);
    if (leavesNode && failed != null) {
      failed.avoidNode(error);
    }
  }

  private void pause(NodeError error) {
    problem = error.getMessage();
    retryAt = clock.now() + Timeout.pauseAfter(++failures);
    timer.set(retryAt);
  }
}
