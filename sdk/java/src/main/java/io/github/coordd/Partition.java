package io.github.coordd;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A partition that this process owns, for a function of {@link Pool#run} or a block of
 * {@link Pool#serve(String)}. Any thread may use it.
 *
 * <p>Neither a move nor a loss interrupts the work. Call {@link #waitMoving} or {@link #check}
 * between its steps, and protect writes with the {@link #name} and the {@link #token}.
 */
public final class Partition implements AutoCloseable {
  private final Ownership ownership;
  private final boolean isBlock;
  private final AtomicBoolean isClosed = new AtomicBoolean();
  private volatile long turnEnd = Turns.NO_TURN;

  Partition(Ownership ownership, boolean isBlock) {
    this.ownership = ownership;
    this.isBlock = isBlock;
    if (isBlock) {
      ownership.threads.put(this, Thread.currentThread());
    }
  }

  /**
   * Returns the number of the partition.
   *
   * @return a number from 0 that is below the pool's number of partitions
   */
  public int number() {
    return ownership.number;
  }

  /**
   * Returns the name of the partition's fence.
   *
   * @return the pool's name and the number, such as {@code outbox/17}
   */
  public String name() {
    return ownership.name;
  }

  /**
   * Returns the fencing token.
   *
   * @return a number that is higher for each new owner of the partition
   */
  public long token() {
    return ownership.token;
  }

  /**
   * Returns the result of {@linkplain WorkerOptions#withLoad the load}, as in
   * {@code Map<String, Long> cache = part.state()}. The function and all blocks share it, and
   * blocks can run concurrently, even for one key.
   *
   * @param <S> the type that the load returns. Another type causes a {@link ClassCastException}.
   * @return the state, or null if there is no load, or it has not returned yet
   */
  @SuppressWarnings("unchecked")
  public <S> S state() {
    return (S) ownership.state();
  }

  /**
   * Checks that the partition is safe now. One that must move is safe until its work has returned.
   *
   * @throws LockLostException if the partition was lost, or its block has been closed
   */
  public void check() {
    check(Duration.ZERO);
  }

  /**
   * Checks that the partition is safe for some more time, as {@link Held#check(Duration)} does.
   *
   * @param margin how long the next step of the work can take
   * @throws LockLostException as in {@link #check()}, or if it may be lost within the margin
   * @throws IllegalArgumentException if the margin is negative
   */
  public void check(Duration margin) {
    ownership.check(Clock.toMillis("margin", margin));
    if (isClosed.get()) {
      throw new LockLostException("the block of '" + name() + "' has been closed");
    }
  }

  /**
   * Waits until the partition must move or is lost. The work should then return promptly. On a
   * virtual thread, a timeout of zero lets other threads run.
   *
   * @param timeout from zero to {@code ChronoUnit.FOREVER.getDuration()}
   * @return true if the partition must move or is lost, and false at the timeout
   * @throws InterruptedException if the thread is interrupted
   * @throws IllegalArgumentException if the timeout is negative
   */
  public boolean waitMoving(Duration timeout) throws InterruptedException {
    long timeoutMs = Clock.toMillis("timeout", timeout);
    if (timeoutMs == 0 && Thread.currentThread().isVirtual() && !ownership.isMoving()) {
      turnEnd = Turns.take(turnEnd);
    }
    return ownership.waitMoving(timeoutMs);
  }

  /**
   * Ends a block of {@code serve}, so that the partition can move. It sends no request. Further
   * calls do nothing, and neither does a call by a function of {@code run}.
   *
   * @throws LockLostException if the partition was lost before this call
   */
  @Override
  public void close() {
    if (isBlock && !isClosed.getAndSet(true)) {
      try {
        ownership.check(0);
      } finally {
        ownership.threads.remove(this);
        ownership.exit();
      }
    }
  }

  /** The function of {@link WorkerOptions#withLoad}. */
  @FunctionalInterface
  public interface Load {
    /**
     * Prepares a partition that this process has just got.
     *
     * @param part the partition
     * @return its {@linkplain Partition#state state}, which may be null
     * @throws Exception if the load fails. That is logged, and the call is repeated after a pause.
     */
    Object load(Partition part) throws Exception;
  }

  /** The function of {@link Pool#run(WorkerOptions, Partition.Work)}, or a save. */
  @FunctionalInterface
  public interface Work {
    /**
     * Works on a partition until {@link Partition#waitMoving} returns true, or saves its state.
     *
     * @param part the partition, which is released after this call has returned
     * @throws Exception if the work fails. That is logged, and the call is repeated after a pause,
     *     unless it is a save.
     */
    void run(Partition part) throws Exception;
  }
}
