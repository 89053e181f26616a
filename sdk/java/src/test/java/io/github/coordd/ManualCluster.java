package io.github.coordd;

import io.github.coordd.Resp.ReplyError;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * An engine whose time and replies come only from the test, so that the contents of each batch are
 * certain. Every lock is free.
 */
final class ManualCluster implements Connector {
  /** One link, and the batch that it has not answered. */
  final class Line implements Link {
    List<List<Object>> batch = List.of();
    private Client client;

    @Override
    public void send(List<List<Object>> commands) {
      batch = commands;
    }

    @Override
    public void close(boolean keepWaits) {}

    long count(String verb) {
      return batch.stream().filter(command -> command.getFirst().equals(verb)).count();
    }

    void answer() {
      run(() -> {
        var commands = batch;
        batch = List.of();
        commands.forEach(command -> client.onReply(reply(command)));
      });
    }

    void drain() {
      while (!batch.isEmpty()) {
        answer();
      }
    }
  }

  final Line acquires = new Line();
  final Line renewals = new Line();
  final Engine engine;
  final List<Block> blocks = new ArrayList<>();
  final List<CoorddException> errors = new ArrayList<>();

  /** The error with which a command is answered. */
  final Map<String, String> refusals = new HashMap<>();

  private final Spares spares;
  private final AtomicLong now = new AtomicLong(1);
  private final Map<Object, Long> ttls = new HashMap<>();

  ManualCluster() {
    engine = new Engine(new Clock(now::get, now::get, false), null, _ -> this);
    spares = new Spares(engine);
  }

  @Override
  public long prepare() {
    return 0;
  }

  @Override
  public Runnable connect(Client client) {
    Line line = client.renews() ? renewals : acquires;
    line.client = client;
    client.onConnected(line);
    return () -> {};
  }

  @Override
  public long idleMs() {
    return 0;
  }

  /** Runs a change on the engine's thread, and waits for the timers and the flush after it. */
  void run(Runnable change) {
    CompletableFuture.runAsync(change, engine.loop::post).join();
    for (int turns = 0; turns < 3; turns++) {
      CompletableFuture.runAsync(() -> {}, engine.loop::post).join();
    }
  }

  void pass(long ms) {
    run(() -> now.addAndGet(ms));
  }

  /** Starts acquires together. */
  void acquire(int count, long waitMs, long ttlMs) {
    var options = LockOptions.defaults().withTtl(Duration.ofMillis(ttlMs));
    Claim claim = Claim.lock(List.of("a"), Duration.ofMillis(waitMs), options);
    run(() -> {
      for (int i = 0; i < count; i++) {
        new Acquire(engine, spares, claim).start(blocks::add, errors::add);
      }
    });
  }

  /** Returns blocks that have been entered. */
  List<Block> hold(int count, long ttlMs) {
    int before = blocks.size();
    acquire(count, 0, ttlMs);
    acquires.drain();
    return List.copyOf(blocks.subList(before, before + count));
  }

  private Object reply(List<Object> command) {
    String verb = command.getFirst().toString();
    if (refusals.containsKey(verb)) {
      return new ReplyError(refusals.get(verb));
    }
    Object id = command.get(1);
    if (verb.equals("SESSION.OPEN")) {
      id = ttls.size() + 1 + "-0";
      ttls.put(id, (Long) command.get(2));
    }
    return Map.of("session", id, "secret", "s", "now_ms", 0L, "losses_total", 0L,
        "deadline_ms", ttls.getOrDefault(id, 0L), "token", 1L, "state", "free");
  }
}
