package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.Set;

/** Sends requests in batches on one link, and repeats them until they are answered. */
final class Pipeline implements Connector.Client {
  static final int MAX_BATCH = 128;

  /** After this much silence, a link with subscribers checks its node. */
  private static final long PROBE_MS = 500;

  /** This is long enough for a load balancer to choose another node. */
  private static final long REFUSAL_MS = 1000;

  interface Owner {
    boolean needsRenewals();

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
  private final Set<Request> queue = new LinkedHashSet<>();

  /** Opens wait for all other requests, so that a backlog has no sessions that could expire. */
  private final Set<Request> opens = new LinkedHashSet<>();

  private final Queue<Sent> batch = new ArrayDeque<>();

  /** A reply in the batch after which the node is left. */
  private ReplyError refusal;

  private Link link;
  private boolean isConnecting;
  private Runnable cancelAttempt = () -> {};
  private int failures;
  private long sentAt;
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
    (request.kind() == Request.Kind.OPEN ? opens : queue).add(request);
  }

  /** Reports whether the request was queued. One that has been sent still gets its reply. */
  boolean withdraw(Request request) {
    return queue.remove(request) || opens.remove(request);
  }

  void subscribe(String subject, Subscriber subscriber) {
    subscribers.put(subject, subscriber);
  }

  void unsubscribe(String subject) {
    subscribers.remove(subject);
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
    return renews ? owner.needsRenewals() : queue.size() + opens.size() + subscribers.size() > 0;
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
      usedAt = clock.now();
      failures = 0;
      problem = "";
    }
  }

  @Override
  public void onPush(Push push) {
    Subscriber subscriber = subscribers.get(Replies.subjectOf(push));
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
    fillBatch();
    if (!batch.isEmpty()) {
      sentAt = now;
      link.send(batch.stream().map(Sent::command).toList());
    } else if (!subscribers.isEmpty()) {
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

  private void fillBatch() {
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
