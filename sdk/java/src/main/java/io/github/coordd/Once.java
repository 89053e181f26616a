package io.github.coordd;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

/**
 * One call of {@link Locker#once}. Callers use {@link #run}. The other methods mark the run, on the
 * engine's thread, where no interrupt reaches them.
 */
final class Once implements Call, Request {
  /** The public {@link Locker.Work}, which this class cannot name without a cycle. */
  interface Work<E extends Exception> {
    void run(Held held) throws E, InterruptedException;
  }

  private final Engine engine;
  private final Block block;
  private final CountDownLatch ended = new CountDownLatch(1);
  private final CompletableFuture<Void> exitDelay = new CompletableFuture<>();
  private Loop.Timer timer;
  private Loop.Timer retry;
  private int refusals;

  /** Why the run has no mark, or null. */
  private String problem;

  private Once(Engine engine, Block block) {
    this.engine = engine;
    this.block = block;
  }

  static <E extends Exception> Outcome run(Engine engine, Spares spares, Claim claim, Work<E> work)
      throws E, InterruptedException {
    Block block;
    try {
      block = new Acquire(engine, spares, claim).run();
    } catch (LockBusyException _) {
      return Outcome.RUNNING_ELSEWHERE;
    }
    if (block == null) {
      return Outcome.ALREADY_DONE;
    }
    try (var held = new Held(block)) {
      var early = new EarlyMark(engine, block);
      block.onDone = () -> engine.loop.tryToPost(early::start);
      try {
        work.run(held);
        block.endIfLost();
        block.isDone = true;
      } finally {
        block.onDone = () -> {};
        engine.loop.tryToPost(early::stop);
        // An error would make the caller repeat finished work.
        if (block.isDone && new Once(engine, block).mark() instanceof String problem) {
          Log.warnNow("the work of " + claim.label() + " has finished, but may run again, because "
              + "its mark could not be set: " + problem, null);
        }
      }
      return Outcome.RAN;
    }
  }

  /** Waits even on an interrupted thread. Returns why the mark could not be set, or null. */
  private String mark() {
    try {
      engine.loop.post(this::start);
    } catch (UnavailableException e) {
      return e.getMessage();
    }
    return Waits.forResultUninterruptibly(ended, block.claim.options().ttlMs)
        ? problem : Waits.noResult().getMessage();
  }

  @Override
  public boolean needsRenewals() {
    return true;
  }

  @Override
  public Kind kind() {
    return Kind.CLOSE;
  }

  @Override
  public long deadline() {
    return Loop.NEVER;
  }

  @Override
  public void onDropped() {}

  @Override
  public List<Object> command() {
    return block.markCommand("CLOSE");
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    String code = Replies.code(reply);
    if (ended.getCount() == 0) {
      return true;
    }
    problem = code.isEmpty() ? null : Replies.asError(reply).text();
    if (Replies.NODE_CODES.contains(code)) {
      return false;
    } else if (Replies.LIMIT_CODES.contains(code)) {
      retry.set(engine.clock.now() + Timeout.pauseAfter(++refusals));
    } else {
      finish();
    }
    return true;
  }

  @Override
  public void repeat(List<Object> command) {
    if (ended.getCount() > 0) {
      engine.renewals.submit(this);
    }
  }

  private void start() {
    timer = engine.loop.new Timer(() -> {
      problem = problem == null ? engine.problem(engine.renewals, this) : problem;
      finish();
    });
    retry = engine.loop.new Timer(() -> engine.renewals.submit(this));
    engine.add(this);
    Exit.delayFor(exitDelay);
    timer.set(engine.clock.now() + block.claim.options().ttlMs);
    engine.renewals.submit(this);
    block.end(() -> {}); // The session is renewed until the mark closes it.
  }

  private void finish() {
    timer.set(Loop.NEVER);
    retry.set(Loop.NEVER);
    engine.renewals.withdraw(this);
    if (problem == null) {
      block.session.finish();
    } else {
      block.session.close();
    }
    engine.remove(this);
    ended.countDown();
    exitDelay.complete(null);
  }
}
