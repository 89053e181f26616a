package io.github.coordd;

import io.github.coordd.Resp.ReplyError;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/**
 * Sessions that are opened before their acquire, so that a busy Locker waits for one commit before
 * a block, not two. If a hold began less than a second after a block with the same TTL had ended,
 * the end of its own block opens a spare. A Locker that locks rarely therefore opens none.
 */
final class Spares {
  /** The longest pause between two holds of a busy Locker, and so the life of a spare. */
  private static final long BUSY_MS = 1000;

  private final Engine engine;

  /** The newest spare of each TTL comes last. No set is empty. */
  private final Map<Long, SequencedSet<Spare>> byTtl = new HashMap<>();

  private long lastTtlMs;
  private long lastEndedAt;

  Spares(Engine engine) {
    this.engine = engine;
  }

  /** Reports whether a hold that begins now follows a block closely. */
  boolean followsBlock(long ttlMs) {
    return ttlMs == lastTtlMs && engine.clock.now() - lastEndedAt < BUSY_MS;
  }

  /** Takes the end of a block that has kept its lock, after its close has been submitted. */
  void onReleased(long ttlMs, boolean opensSpare) {
    lastTtlMs = ttlMs;
    lastEndedAt = engine.clock.now();
    if (opensSpare && !engine.isClosed) {
      new Spare(ttlMs).open();
    }
  }

  /** Gives the newest spare to an owner, even if it is still opening, or returns null. */
  Session take(long ttlMs, Session.Owner owner) {
    SequencedSet<Spare> spares = byTtl.get(ttlMs);
    // The timer is late if the process has just been resumed.
    if (spares == null || engine.clock.now() >= spares.getLast().expiresAt) {
      return null;
    }
    Spare spare = spares.getLast();
    spare.end();
    spare.session.owner = owner;
    return spare.session;
  }

  /** Owns a session until that is taken or closed. */
  private final class Spare implements Call, Session.Owner {
    private final long ttlMs;
    private final long expiresAt = engine.clock.now() + BUSY_MS;
    private final Loop.Timer timer = engine.loop.new Timer(this::close);
    private final CountDownLatch ended = new CountDownLatch(1);
    private final CompletableFuture<Void> exitDelay = new CompletableFuture<>();
    private Session session;

    Spare(long ttlMs) {
      this.ttlMs = ttlMs;
    }

    void open() {
      if (Exit.delayFor(exitDelay, () -> engine.loop.post(this::close))) {
        session = new Session(engine, this, ttlMs);
        byTtl.computeIfAbsent(ttlMs, _ -> new LinkedHashSet<>()).add(this);
        engine.add(this);
        timer.set(expiresAt);
      }
    }

    @Override
    public void onLockerClosed(Consumer<CountDownLatch> awaited) {
      close();
      awaited.accept(ended);
    }

    @Override
    public void onOpenRefused(ReplyError refusal) {
      end();
    }

    @Override
    public void onLost() {
      close();
    }

    @Override
    public void onClosed() {
      end();
    }

    private void close() {
      if (withdraw()) {
        session.close();
      }
    }

    private void end() {
      withdraw();
      engine.remove(this);
      ended.countDown();
      exitDelay.complete(null);
    }

    /** Reports whether it could still have been taken. */
    private boolean withdraw() {
      timer.set(Loop.NEVER);
      SequencedSet<Spare> spares = byTtl.get(ttlMs);
      boolean wasOffered = spares != null && spares.remove(this);
      if (wasOffered && spares.isEmpty()) {
        byTtl.remove(ttlMs);
      }
      return wasOffered;
    }
  }
}
