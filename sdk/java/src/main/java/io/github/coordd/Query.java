package io.github.coordd;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** One {@code LOCK.INFO}, which needs no session. Callers use the static methods. */
final class Query implements Call, Request {
  private final Engine engine;
  private final String name;
  private final List<Object> command;
  private final CountDownLatch ended = new CountDownLatch(1);
  private Loop.Timer timer;
  private long deadline;
  private Object info;

  /** Makes the error, so that it has the caller's stack. */
  private Supplier<CoorddException> error;

  private Query(Engine engine, String name, boolean isBrief) {
    this.engine = engine;
    this.name = name;
    command = isBrief ? List.of("LOCK.INFO", name, "BRIEF") : List.of("LOCK.INFO", name);
  }

  static Optional<Holder> holder(Engine engine, String name) throws InterruptedException {
    Object info = new Query(engine, name, true).ask();
    Optional<Holder> first = Replies.holder(info);
    // The first reader or permit of the list may have ended, and only keep its place.
    return first.isEmpty() && Replies.text(info, "state").equals("held")
        ? Replies.holder(new Query(engine, name, false).ask()) : first;
  }

  private Object ask() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    engine.loop.post(this::start);
    try {
      if (!Waits.forResult(ended, 0)) {
        engine.loop.post(this::finish);
        throw Waits.noResult();
      }
    } catch (InterruptedException e) {
      engine.loop.post(this::finish);
      throw e;
    }
    if (error != null) {
      throw error.get();
    }
    return info;
  }

  @Override
  public Kind kind() {
    return Kind.READ;
  }

  @Override
  public long deadline() {
    return deadline;
  }

  @Override
  public void onDropped() {
    fail(() -> unavailable(Engine.OVERLOADED));
  }

  @Override
  public List<Object> command() {
    return command;
  }

  @Override
  public boolean handle(List<Object> sent, Object reply, long sentAt) {
    String code = Replies.code(reply);
    String text = Replies.asError(reply).text();
    if (Replies.NODE_CODES.contains(code)) {
      return false;
    } else if (Replies.text(reply, "state") != null) {
      info = reply;
      finish();
    } else if (Replies.LIMIT_CODES.contains(code)) {
      fail(() -> unavailable(text));
    } else {
      fail(() -> new MisconfiguredException(text));
    }
    return true;
  }

  @Override
  public void repeat(List<Object> sent) {
    if (ended.getCount() > 0) {
      engine.opens.submit(this);
    }
  }

  @Override
  public void onLockerClosed(Consumer<CountDownLatch> awaited) {
    fail(LockerClosedException::new);
  }

  @Override
  public void fail(Supplier<CoorddException> failure) {
    if (ended.getCount() > 0) {
      error = failure;
      finish();
    }
  }

  private void start() {
    timer = engine.loop.new Timer(() -> {
      String problem = engine.problem(engine.opens, this);
      fail(() -> unavailable(problem));
    });
    engine.add(this);
    deadline = engine.clock.now() + Waits.ANSWER_MS;
    timer.set(deadline);
    engine.opens.submit(this);
    if (engine.isClosed) {
      fail(LockerClosedException::new);
    }
  }

  private UnavailableException unavailable(String problem) {
    return new UnavailableException("cannot read '" + name + "': " + problem);
  }

  private void finish() {
    timer.set(Loop.NEVER);
    engine.opens.withdraw(this);
    engine.remove(this);
    ended.countDown();
  }
}
