package io.github.coordd;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Takes locks from a coordd cluster.
 *
 * <pre>{@code
 * var locker = new Locker();
 * try (var held = locker.lock("wallet:1", Duration.ofSeconds(60))) {
 *   write(held.token());
 * }
 * }</pre>
 *
 * <p>Share one {@code Locker} among all threads. It connects at the first acquire, and ends its
 * connections and its daemon thread after 30 s without a hold, so it needs no closing.
 *
 * <p>Locks are not reentrant. A deadlock between holds ends only when one of the waits does.
 * Unit tests can use a {@link FakeLocker}.
 */
public sealed class Locker implements AutoCloseable permits FakeLocker {
  final Engine engine;
  private final Spares spares;
  private final Map<String, Pool> pools = new ConcurrentHashMap<>();

  /**
   * Uses the variables {@code COORDD_ENDPOINTS}, {@code COORDD_USER}, {@code COORDD_PASSWORD},
   * {@code COORDD_TLS}, {@code COORDD_TLS_CA}, {@code COORDD_CLIENT_CERT} and
   * {@code COORDD_CLIENT_KEY}. Without them, it uses the addresses of {@code coordd dev}.
   *
   * @throws MisconfiguredException if a variable is invalid, or names a file that cannot be used
   */
  public Locker() {
    this(builder().engine());
  }

  Locker(Engine engine) {
    this.engine = engine;
    spares = new Spares(engine);
  }

  /**
   * Begins a {@code Locker} with settings from the program.
   *
   * @return a builder without settings
   */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * Acquires an exclusive lock, as {@link #lock(String, Duration, LockOptions)} does.
   *
   * @param name the name of the lock
   * @param wait how long to wait in the queue
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   */
  public Held lock(String name, Duration wait) throws InterruptedException {
    return lock(name, wait, LockOptions.defaults());
  }

  /**
   * Acquires a lock. A call that fails leaves no lock and no place in the queue behind.
   *
   * @param name the name of the lock, of 1 to 4,096 bytes in UTF-8
   * @param wait how long to wait in the queue. Zero tries once, and
   *     {@code ChronoUnit.FOREVER.getDuration()} is unlimited. If the cluster does not answer, the
   *     call takes up to 7 s longer.
   * @param options the TTL and the kind of lock
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   * @throws LockBusyException if the lock is still taken when the wait ends
   * @throws UnavailableException if the cluster does not answer, or a quota or limit is reached
   * @throws MisconfiguredException if the login, a certificate, a permission or the name is refused
   * @throws LockerClosedException if the {@code Locker} is closed
   * @throws IllegalArgumentException if the name is empty or too long, the wait is negative, or
   *     the options do not fit together
   */
  public Held lock(String name, Duration wait, LockOptions options) throws InterruptedException {
    return lockAll(List.of(name), wait, options);
  }

  /**
   * Acquires several locks at once, as {@link #lockAll(Collection, Duration, LockOptions)} does.
   *
   * @param names the names of the locks
   * @param wait how long to wait in the queues
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   */
  public Held lockAll(Collection<String> names, Duration wait) throws InterruptedException {
    return lockAll(names, wait, LockOptions.defaults());
  }

  /**
   * Acquires all of several locks or none, with one token. It waits and fails as
   * {@link #lock(String, Duration, LockOptions)} does. More than one name needs the permission
   * {@code lock.macquire}.
   *
   * @param names 1 to 1,000 distinct names, in any order. A repeated name counts once.
   * @param wait how long to wait in the queues
   * @param options the options, which must not be shared if there is more than one name
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   */
  public Held lockAll(Collection<String> names, Duration wait, LockOptions options)
      throws InterruptedException {
    // As an overload of lock, it would make a call with Mockito's any() ambiguous.
    return acquire(Claim.lock(names, wait, options));
  }

  /**
   * Acquires a permit, as {@link #permit(String, int, Duration, LockOptions)} does.
   *
   * @param name the name of the semaphore
   * @param limit the total number of permits
   * @param wait how long to wait in the queue
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   */
  public Held permit(String name, int limit, Duration wait) throws InterruptedException {
    return permit(name, limit, wait, LockOptions.defaults());
  }

  /**
   * Acquires one permit of a semaphore, or as many as {@link LockOptions#withWeight} says. It waits
   * and fails as {@link #lock(String, Duration, LockOptions)} does.
   *
   * @param name the name of the semaphore
   * @param limit the total number of permits, from 1 to 65,535. All callers must give the same.
   * @param wait how long to wait in the queue
   * @param options the options, which must not be shared
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   * @throws IllegalArgumentException if the limit is out of range, the weight is above it, or the
   *     options are shared
   */
  public Held permit(String name, int limit, Duration wait, LockOptions options)
      throws InterruptedException {
    return acquire(Claim.permit(name, limit, wait, options));
  }

  /**
   * Calls {@link #withLock(String, Duration, LockOptions, Task)}
   * with the default options.
   *
   * @param <T> the result of the work
   * @param <E> the checked exception of the work
   * @param name the name of the lock
   * @param wait how long to wait in the queue
   * @param work what to do under the lock
   * @return the result of the work
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted
   */
  public <T, E extends Exception> T withLock(
      String name, Duration wait, Task<T, E> work) throws E, InterruptedException {
    return withLock(name, wait, LockOptions.defaults(), work);
  }

  /**
   * Acquires a lock as {@link #lock(String, Duration, LockOptions)} does, runs the work on this
   * thread, and releases the lock when the work returns or throws. Use it in a future or a
   * coroutine, whose timeout would drop a returned {@link Held} without closing it.
   *
   * @param <T> the result of the work
   * @param <E> the checked exception of the work
   * @param name the name of the lock
   * @param wait how long to wait in the queue
   * @param options the options
   * @param work what to do under the lock
   * @return the result of the work
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted
   * @throws LockLostException as in {@link Held#close}
   */
  public <T, E extends Exception> T withLock(String name, Duration wait,
      LockOptions options, Task<T, E> work) throws E, InterruptedException {
    return run(Claim.lock(List.of(name), wait, options), work);
  }

  /**
   * Calls {@link #withLockAll(Collection, Duration, LockOptions, Task)}
   * with the default options.
   *
   * @param <T> the result of the work
   * @param <E> the checked exception of the work
   * @param names the names of the locks
   * @param wait how long to wait in the queue
   * @param work what to do under the locks
   * @return the result of the work
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted
   */
  public <T, E extends Exception> T withLockAll(
      Collection<String> names, Duration wait, Task<T, E> work) throws E, InterruptedException {
    return withLockAll(names, wait, LockOptions.defaults(), work);
  }

  /**
   * Is like {@link #withLock(String, Duration, LockOptions, Task)}, with the locks of
   * {@link #lockAll(Collection, Duration, LockOptions)}.
   *
   * @param <T> the result of the work
   * @param <E> the checked exception of the work
   * @param names the names of the locks
   * @param wait how long to wait in the queue
   * @param options the options
   * @param work what to do under the locks
   * @return the result of the work
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted
   * @throws LockLostException as in {@link Held#close}
   */
  public <T, E extends Exception> T withLockAll(Collection<String> names, Duration wait,
      LockOptions options, Task<T, E> work) throws E, InterruptedException {
    return run(Claim.lock(names, wait, options), work);
  }

  /**
   * Calls {@link #withPermit(String, int, Duration, LockOptions, Task)}
   * with the default options.
   *
   * @param <T> the result of the work
   * @param <E> the checked exception of the work
   * @param name the name of the semaphore
   * @param limit the total number of permits
   * @param wait how long to wait in the queue
   * @param work what to do under the permit
   * @return the result of the work
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted
   */
  public <T, E extends Exception> T withPermit(
      String name, int limit, Duration wait, Task<T, E> work) throws E, InterruptedException {
    return withPermit(name, limit, wait, LockOptions.defaults(), work);
  }

  /**
   * Is like {@link #withLock(String, Duration, LockOptions, Task)}, with the permit of
   * {@link #permit(String, int, Duration, LockOptions)}.
   *
   * @param <T> the result of the work
   * @param <E> the checked exception of the work
   * @param name the name of the semaphore
   * @param limit the total number of permits
   * @param wait how long to wait in the queue
   * @param options the options
   * @param work what to do under the permit
   * @return the result of the work
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted
   * @throws LockLostException as in {@link Held#close}
   */
  public <T, E extends Exception> T withPermit(String name, int limit, Duration wait,
      LockOptions options, Task<T, E> work) throws E, InterruptedException {
    return run(Claim.permit(name, limit, wait, options), work);
  }

  /**
   * Runs a job once for a tick, without a wait, as
   * {@link #once(String, String, Duration, LockOptions, Work)} does.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param tick the scheduled time, such as a date
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   */
  public <E extends Exception> Outcome once(String name, String tick, Work<E> work)
      throws E, InterruptedException {
    return once(name, tick, Duration.ZERO, LockOptions.defaults(), work);
  }

  /**
   * Calls {@link #once(String, String, Work)} with the decimal digits of a tick.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param tick the scheduled time, such as its seconds since 1970. It is not a period.
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   */
  public <E extends Exception> Outcome once(String name, long tick, Work<E> work)
      throws E, InterruptedException {
    return once(name, Long.toString(tick), work);
  }

  /**
   * Calls {@link #once(String, String, Duration, LockOptions, Work)} with the default options.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param tick the scheduled time, such as a date
   * @param wait how long to wait for the job's lock
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   */
  public <E extends Exception> Outcome once(String name, String tick, Duration wait, Work<E> work)
      throws E, InterruptedException {
    return once(name, tick, wait, LockOptions.defaults(), work);
  }

  /**
   * Calls {@link #once(String, long, Duration, LockOptions, Work)} with the default options.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param tick the scheduled time, such as its seconds since 1970. It is not a period.
   * @param wait how long to wait for the job's lock
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   */
  public <E extends Exception> Outcome once(String name, long tick, Duration wait, Work<E> work)
      throws E, InterruptedException {
    return once(name, tick, wait, LockOptions.defaults(), work);
  }

  /**
   * Calls {@link #once(String, String, Duration, LockOptions, Work)} with the decimal digits of a
   * tick.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param tick the scheduled time, such as its seconds since 1970. It is not a period.
   * @param wait how long to wait for the job's lock
   * @param options the options
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   */
  public <E extends Exception> Outcome once(String name, long tick, Duration wait,
      LockOptions options, Work<E> work) throws E, InterruptedException {
    return once(name, Long.toString(tick), wait, options, work);
  }

  /**
   * Runs a scheduled job once for a tick, across all processes. The work runs on this thread, under
   * the exclusive lock {@code name}. Only work that succeeds marks its tick, so a retry of failed
   * work runs, and a late copy of finished work does not.
   *
   * <p><b>The work must commit before it returns.</b> Its result is not seen, so a transaction
   * around this call, or a future or a {@code Mono} that the work returns, can fail after the mark.
   *
   * <p>The mark lasts for the time of {@link LockOptions#withKeep}. A crash between the work and
   * the mark repeats the work. So does an outage of more than one TTL at that point; the call then
   * logs a warning, and still returns {@link Outcome#RAN}.
   *
   * <p>The call needs access to the names {@code NAME} and {@code NAME#once:TICK}. It fails as
   * {@link #lock(String, Duration, LockOptions)} does, except that a busy lock is an outcome. If
   * the cluster has no room for the mark, the call is unavailable, and the work does not run.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param tick the scheduled time, which all processes must derive alike. It is not empty, and
   *     does not contain {@code #once:}. The mark may have up to 4,096 bytes in UTF-8.
   * @param wait how long to wait for the job's lock
   * @param options the options, except {@code withShared}, {@code withAtLeast} and
   *     {@code withWeight}
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it. The tick is not marked then, except by {@link Held#done}.
   * @throws InterruptedException if the thread is interrupted before the work has succeeded. A
   *     later interrupt stays set.
   * @throws LockLostException if the lock was lost before the work returned, and the work has not
   *     called {@link Held#done}. The tick is not marked then.
   */
  public <E extends Exception> Outcome once(String name, String tick, Duration wait,
      LockOptions options, Work<E> work) throws E, InterruptedException {
    Objects.requireNonNull(work, "work");
    Claim claim = Claim.job(name, Job.ofTick(name, tick, options), wait, options);
    return Once.<E>run(engine, spares, claim, work::run);
  }

  /**
   * Calls {@link #oncePer(String, Duration, Duration, LockOptions, Work)} with the default options.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param period the usual time between two calls
   * @param wait how long to wait for the job's lock
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   */
  public <E extends Exception> Outcome oncePer(
      String name, Duration period, Duration wait, Work<E> work) throws E, InterruptedException {
    return oncePer(name, period, wait, LockOptions.defaults(), work);
  }

  /**
   * Is like {@link #once(String, String, Duration, LockOptions, Work)}, for work for which any call
   * will do, such as a clean-up. Successful calls begin at least half a period apart, and other
   * calls are skipped.
   *
   * <p>Work that belongs to a scheduled time needs a tick. With a period, a retry or a call by hand
   * can take the place of the next scheduled run.
   *
   * @param <E> the checked exception of the work
   * @param name the name of the job's lock
   * @param period the usual time between two calls, from 1 s to 400 days
   * @param wait how long to wait for the job's lock, and so to take over a run that fails elsewhere
   * @param options the options, except {@code withShared}, {@code withAtLeast} and
   *     {@code withWeight}
   * @param work the job, which must commit before it returns
   * @return whether the work has run, and otherwise why not
   * @throws E if the work throws it. The run is not marked then, except by {@link Held#done}.
   * @throws InterruptedException if the thread is interrupted before the work has succeeded
   * @throws LockLostException as in {@code once}
   */
  public <E extends Exception> Outcome oncePer(String name, Duration period, Duration wait,
      LockOptions options, Work<E> work) throws E, InterruptedException {
    // As an overload of once, it would make a call with Mockito's any() ambiguous.
    Objects.requireNonNull(work, "work");
    Claim claim = Claim.job(name, Job.ofPeriod(period, options), wait, options);
    return Once.<E>run(engine, spares, claim, work::run);
  }

  /**
   * Reads who holds a lock, such as the leader of an election. It needs the permission
   * {@code lock.info}. The answer may be outdated when it arrives, so it protects no write.
   *
   * @param name the name of a lock, a semaphore or a Redis key
   * @return the first holder, or nothing if the lock is free or only reserved
   * @throws InterruptedException if the thread is interrupted
   * @throws UnavailableException if the cluster does not answer within 5 s, or a quota is reached
   * @throws MisconfiguredException if the login, a certificate, a permission or the name is refused
   * @throws LockerClosedException if the {@code Locker} is closed
   * @throws IllegalArgumentException if the name is empty or too long
   */
  public Optional<Holder> holder(String name) throws InterruptedException {
    Arguments.checkName("name", name);
    return Query.holder(engine, name);
  }

  /**
   * Returns a worker pool, which is the same object for the same name. It sends no request.
   *
   * @param name the name of the pool, of 1 to 4,096 bytes in UTF-8
   * @param partitions the number of partitions, from 1 to 65,536. All users must give the same.
   * @return the pool
   * @throws IllegalArgumentException if an argument is out of range, or an earlier call has given
   *     another number
   */
  public Pool pool(String name, int partitions) {
    Arguments.checkName("name", name);
    Arguments.require(partitions >= 1 && partitions <= 65_536, "partitions must be 1 to 65536");
    Pool pool = pools.computeIfAbsent(name, _ -> new Pool(engine, name, partitions));
    Arguments.require(pool.partitions == partitions, "an earlier call has given other partitions");
    return pool;
  }

  /**
   * Ends all waits, and refuses new calls, with a {@link LockerClosedException}. It waits up to 2 s
   * until the cluster has removed the waits, even if the thread is interrupted. Each {@link Held}
   * keeps its lock until it is closed itself, and the connections end with the last one.
   *
   * <p>Workers hand their partitions over. The call waits up to 25 s for all of them together, and
   * logs it if that is not enough. It does not wait for a worker for which {@link Pool#leave()} or
   * an earlier call has timed out. It waits for none on a thread that is in a worker's function,
   * load, save or health check, or that has an open block of {@code serve}.
   */
  @Override
  public void close() {
    long until = engine.clock.now() + Run.LEAVE_MS;
    engine.close();
    var runs = pools.values().stream().map(pool -> pool.run).filter(Objects::nonNull).toList();
    if (runs.stream().noneMatch(Run::isInsideWork)) {
      runs.forEach(run -> run.awaitAtClose(until - engine.clock.now()));
    }
  }

  private Held acquire(Claim claim) throws InterruptedException {
    return new Held(new Acquire(engine, spares, claim).run());
  }

  private <T, E extends Exception> T run(Claim claim, Task<T, E> work)
      throws E, InterruptedException {
    Objects.requireNonNull(work, "work");
    try (Held held = acquire(claim)) {
      return work.call(held);
    }
  }

  /**
   * The work of {@link Locker#withLock(String, Duration, Task)}.
   *
   * @param <T> its result
   * @param <E> the checked exception that it may throw
   */
  @FunctionalInterface
  public interface Task<T, E extends Exception> {
    /**
     * Does the work. The lock is released when this returns, so it must not return work that is
     * still running, such as a future.
     *
     * @param held the lock, which the {@code Locker} closes
     * @return the result, which may be null
     * @throws E if the work fails
     * @throws InterruptedException if the thread is interrupted
     */
    T call(Held held) throws E, InterruptedException;
  }

  /**
   * The job of {@link Locker#once(String, String, Work)}.
   *
   * @param <E> the checked exception that it may throw
   */
  @FunctionalInterface
  public interface Work<E extends Exception> {
    /**
     * Does the work. It has succeeded if it returns, so it must have committed by then, and must
     * not leave anything to a future or a {@code Mono}.
     *
     * @param held the job's lock, which {@code once} closes
     * @throws E if the work fails
     * @throws InterruptedException if the thread is interrupted
     */
    void run(Held held) throws E, InterruptedException;
  }

  /**
   * The settings of a {@link Locker}. Each overrides its {@linkplain Locker#Locker() variable},
   * unless it is null. If {@link #endpoints} is given, no variable is read.
   */
  public static final class Builder {
    private final Map<String, String> arguments = new HashMap<>();
    private Consumer<Event> hook;

    private Builder() {}

    /**
     * Sets the nodes, or a load balancer in front of them.
     *
     * @param endpoints {@code HOST:PORT} addresses, URLs such as
     *     {@code rediss://USER:PASSWORD@HOST:PORT}, or lists of them with commas
     * @return this builder
     */
    public Builder endpoints(String... endpoints) {
      return set("endpoints", endpoints == null ? null : String.join(",", List.of(endpoints)));
    }

    /**
     * Sets the user.
     *
     * @param user the name of a user, which needs a password
     * @return this builder
     */
    public Builder user(String user) {
      return set("user", user);
    }

    /**
     * Sets the password.
     *
     * @param password the password of the user, or else of the default user
     * @return this builder
     */
    public Builder password(String password) {
      return set("password", password);
    }

    /**
     * Turns TLS on, which each file and a {@code rediss} URL also do.
     *
     * @param tls whether to use TLS with the authorities of the JVM's trust store
     * @return this builder
     */
    public Builder tls(boolean tls) {
      return set("tls", tls);
    }

    /**
     * Sets the authorities to trust instead of those of the JVM.
     *
     * @param file a PEM file, which is read once
     * @return this builder
     */
    public Builder tlsCa(Path file) {
      return set("tlsCa", file);
    }

    /**
     * Sets the client certificate.
     *
     * @param file a PEM file, which is read again for each new connection
     * @return this builder
     */
    public Builder clientCert(Path file) {
      return set("clientCert", file);
    }

    /**
     * Sets the private key of the client certificate.
     *
     * @param file a PEM file with an EC, RSA or Ed25519 key that is not encrypted
     * @return this builder
     */
    public Builder clientKey(Path file) {
      return set("clientKey", file);
    }

    /**
     * Sets a hook for metrics or logs, which learns of grants, refusals, losses and releases. It is
     * called in order on a daemon thread of its own, so it delays no lock. Its failures are logged.
     * If 10,000 events are waiting for it, further ones are dropped. An exit of the JVM waits for
     * it for up to 2 s.
     *
     * @param hook the function to call, or null for none
     * @return this builder
     */
    public Builder onEvent(Consumer<Event> hook) {
      this.hook = hook;
      return this;
    }

    /**
     * Checks the settings. It opens no connection.
     *
     * @return a new {@code Locker}
     * @throws MisconfiguredException if a setting is invalid, or names a file that cannot be used
     */
    public Locker build() {
      return new Locker(engine());
    }

    private Engine engine() {
      var settings = new Settings(arguments, System.getenv());
      return new Engine(Clock.SYSTEM, hook, engine -> new Dialer(new Nodes(engine, settings)));
    }

    private Builder set(String name, Object value) {
      arguments.compute(name, (key, former) -> value == null ? null : value.toString());
      return this;
    }
  }
}
