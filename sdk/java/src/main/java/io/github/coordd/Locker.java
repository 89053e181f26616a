package io.github.coordd;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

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
 */
public final class Locker {
  private final Engine engine;

  /**
   * Uses the variables {@code COORDD_ENDPOINTS}, {@code COORDD_USER}, {@code COORDD_PASSWORD},
   * {@code COORDD_TLS}, {@code COORDD_TLS_CA}, {@code COORDD_CLIENT_CERT} and
   * {@code COORDD_CLIENT_KEY}. Without them, it uses the addresses of {@code coordd dev}.
   *
   * @throws MisconfiguredException if a variable is invalid, or names a file that cannot be used
   */
  public Locker() {
    this(Map.of());
  }

  private Locker(Map<String, String> arguments) {
    engine = new Engine(new Settings(arguments, System.getenv()), Clock.SYSTEM);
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
   * @throws IllegalArgumentException if the name is empty or too long, or the wait is negative
   */
  public Held lock(String name, Duration wait, LockOptions options) throws InterruptedException {
    return acquire(name, List.of("LOCK.ACQUIRE", name), wait, options);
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
   * Acquires one permit of a semaphore. It waits and fails as
   * {@link #lock(String, Duration, LockOptions)} does.
   *
   * @param name the name of the semaphore
   * @param limit the total number of permits, from 1 to 65,535. All callers must give the same.
   * @param wait how long to wait in the queue
   * @param options the options, which must not be shared
   * @return the hold, which the caller must close
   * @throws InterruptedException if the thread is interrupted
   * @throws IllegalArgumentException if the limit is out of range or the options are shared
   */
  public Held permit(String name, int limit, Duration wait, LockOptions options)
      throws InterruptedException {
    if (limit < 1 || limit > 65_535 || options.shared) {
      throw new IllegalArgumentException(
          options.shared ? "a permit cannot be shared" : "limit must be from 1 to 65535");
    }
    return acquire(name, List.of("SEMAPHORE.ACQUIRE", name, limit), wait, options);
  }

  private Held acquire(String name, List<Object> words, Duration wait, LockOptions options)
      throws InterruptedException {
    if (name.isEmpty() || name.getBytes(StandardCharsets.UTF_8).length > 4096) {
      throw new IllegalArgumentException("name must have 1 to 4096 bytes");
    }
    List<Object> command = new ArrayList<>(words);
    command.addAll(options.shared ? List.of("SHARED") : List.of());
    command.addAll(options.atLeastMs > 0 ? List.of("ATLEAST", options.atLeastMs) : List.of());
    long waitMs = Clock.toMillis("wait", wait);
    return new Hold(engine, new Hold.Claim(name, command, waitMs, options.ttlMs)).acquire();
  }

  /**
   * The settings of a {@link Locker}. Each overrides its {@linkplain Locker#Locker() variable},
   * unless it is null. If {@link #endpoints} is given, no variable is read.
   */
  public static final class Builder {
    private final Map<String, String> arguments = new HashMap<>();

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
     * Checks the settings. It opens no connection.
     *
     * @return a new {@code Locker}
     * @throws MisconfiguredException if a setting is invalid, or names a file that cannot be used
     */
    public Locker build() {
      return new Locker(arguments);
    }

    private Builder set(String name, Object value) {
      arguments.compute(name, (key, former) -> value == null ? null : value.toString());
      return this;
    }
  }
}
