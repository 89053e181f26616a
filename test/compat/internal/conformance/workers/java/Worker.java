import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.coordd.CoorddException;
import io.github.coordd.Event;
import io.github.coordd.FakeLocker;
import io.github.coordd.Held;
import io.github.coordd.LockBusyException;
import io.github.coordd.LockLostException;
import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import io.github.coordd.LockerClosedException;
import io.github.coordd.MisconfiguredException;
import io.github.coordd.NotOwnerException;
import io.github.coordd.ParkedException;
import io.github.coordd.Partition;
import io.github.coordd.Pool;
import io.github.coordd.Route;
import io.github.coordd.UnavailableException;
import io.github.coordd.WorkerOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** The worker for the Java package. The package's doc.go describes the protocol. */
final class Worker {
  private static final Map<Class<?>, String> KINDS =
      Map.ofEntries(
          Map.entry(LockBusyException.class, "busy"),
          Map.entry(LockLostException.class, "lost"),
          Map.entry(UnavailableException.class, "unavailable"),
          Map.entry(MisconfiguredException.class, "misconfigured"),
          Map.entry(LockerClosedException.class, "closed"),
          Map.entry(ParkedException.class, "parked"),
          Map.entry(CoorddException.class, "base"),
          Map.entry(IllegalArgumentException.class, "argument"),
          Map.entry(IllegalStateException.class, "argument"),
          Map.entry(InterruptedException.class, "cancelled"),
          Map.entry(WorkException.class, "work"));
  private static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();
  private static final Map<String, Locker> LOCKERS = new ConcurrentHashMap<>();
  private static final Map<String, Held> HOLDS = new ConcurrentHashMap<>();
  private static final Map<String, CompletableFuture<Command>> ORDERS = new ConcurrentHashMap<>();
  private static final Map<String, Health> HEALTH = new ConcurrentHashMap<>();
  private static final Map<List<Object>, Integer> CALLS = new ConcurrentHashMap<>();
  private static final ThreadLocal<String> CONTEXT = new InheritableThreadLocal<>();
  private static final Map<List<Object>, Route> ROUTES = new ConcurrentHashMap<>();

  private Worker() {}

  /** The work's own error. */
  private static final class WorkException extends Exception {
    private static final long serialVersionUID = 1;
  }

  /** The state of a run's health check. */
  private static final class Health {
    final AtomicInteger calls = new AtomicInteger();
    final AtomicInteger hung = new AtomicInteger();
    volatile String state;
    volatile String context;
  }

  private interface Call {
    void run() throws InterruptedException, WorkException;
  }

  /** A call that returns further fields of its event. */
  private interface Question {
    String ask() throws InterruptedException, WorkException;
  }

  private record Command(Map<String, String> fields) {
    static Command parse(String line) {
      var fields = new HashMap<String, String>();
      for (String pair : line.split("&")) {
        String[] parts = pair.split("=", 2);
        fields.put(parts[0], URLDecoder.decode(parts[1], UTF_8));
      }
      return new Command(fields);
    }

    String id() {
      return get("id");
    }

    String get(String key) {
      return fields.get(key);
    }

    boolean has(String key) {
      return fields.containsKey(key);
    }

    long number(String key) {
      return Long.parseLong(fields.getOrDefault(key, "0"));
    }

    Duration duration(String key) {
      return Duration.ofMillis(number(key));
    }

    /** Returns an unlimited time for -1. */
    Duration timeout(String key) {
      return number(key) == -1 ? FOREVER : duration(key);
    }

    Pool pool() {
      return locker().pool(get("pool"), (int) number("partitions"));
    }

    Locker locker() {
      return LOCKERS.get(get("locker"));
    }

    void emit(String event, String query) {
      System.out.println("id=" + id() + "&event=" + event + "&at_us=" + nowMicros() + "&" + query
          + "&context=" + CONTEXT.get());
    }

    void emit(String event, Partition part, String query) {
      emit(event, "partition=" + part.number() + "&token=" + part.token() + "&state="
          + Objects.requireNonNullElse(part.<String>state(), "") + query);
    }
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    var lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    Command.parse("id=worker").emit("ready", "");
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      dispatch(Command.parse(line));
    }
  }

  private static void dispatch(Command command) throws InterruptedException {
    String id = command.id();
    switch (command.get("op")) {
      case "locker" -> command.emit("made", outcome(() -> LOCKERS.put(id, locker(command))));
      case "hold" -> start(command, () -> hold(command));
      case "pool_run" -> {
        HEALTH.computeIfAbsent(id, _ -> new Health()).state = command.get("health");
        start(command, () -> run(command));
      }
      case "pool_serve" -> start(command, () -> serve(command));
      case "pool_owner" -> background(command, "route", () -> owner(command));
      case "pool_partition" -> command.emit("partition", answer(() -> partition(command)));
      case "pool_leave" -> background(command, "pool_left", () -> leavePool(command));
      case "pool_started" ->
          command.emit("readiness", "started=" + (command.pool().hasStarted() ? 1 : 0));
      case "pool_health" -> {
        Health health = HEALTH.get(command.get("run"));
        if (command.has("is")) {
          health.state = command.get("is");
        }
        command.emit("health",
            "calls=" + health.calls + "&hung=" + health.hung + "&context=" + health.context);
      }
      case "check" ->
          command.emit(
              "checked", outcome(() -> HOLDS.get(id).check(command.duration("margin_ms"))));
      case "watch" -> watch(command, HOLDS.get(id));
      case "leave" -> ORDERS.get(id).complete(command);
      case "done" -> command.emit("did", outcome(HOLDS.get(id)::done));
      case "wait_lost" -> background(command, "waited", () -> waitLost(command));
      case "holder" -> background(command, "holder", () -> holder(command));
      case "close" -> background(command, "closed", () -> close(command));
      case "fake" -> command.emit("faked", outcome(() -> control(command)));
      case "exit" -> System.exit(0);
      default -> throw new IllegalStateException("unknown command " + command);
    }
  }

  private static long nowMicros() {
    return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
  }

  private static String encode(Object value) {
    return URLEncoder.encode(value.toString(), UTF_8);
  }

  private static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static String outcome(Call call) {
    return answer(
        () -> {
          call.run();
          return "";
        });
  }

  private static String answer(Question question) {
    try {
      return "kind=ok" + question.ask();
    } catch (NotOwnerException error) {
      return "kind=not_owner" + error.route().map(Worker::describe).orElse("");
    } catch (InterruptedException | WorkException | RuntimeException error) {
      String holder = error instanceof LockBusyException busy ? busy.holder().orElse("") : "";
      boolean loss =
          Arrays.stream(error.getSuppressed()).anyMatch(LockLostException.class::isInstance);
      return String.join(
          "&",
          "kind=" + KINDS.getOrDefault(error.getClass(), "other"),
          "message=" + encode(error),
          "holder=" + encode(holder),
          "carries_loss=" + (loss ? 1 : 0));
    }
  }

  private static Locker locker(Command command) {
    Consumer<Event> hook = command.has("hook") ? event -> onEvent(command, event) : null;
    if (command.has("fake")) {
      return new FakeLocker(hook);
    } else if (!command.has("endpoints")) {
      return hook == null ? new Locker() : Locker.builder().onEvent(hook).build();
    }
    var builder = Locker.builder().endpoints(command.get("endpoints")).onEvent(hook);
    if (command.has("user")) {
      builder.user(command.get("user"));
    }
    if (command.has("password")) {
      builder.password(command.get("password"));
    }
    if (command.has("tls_ca")) {
      builder.tlsCa(Path.of(command.get("tls_ca")));
    }
    if (command.has("client_cert")) {
      builder.clientCert(Path.of(command.get("client_cert")));
    }
    if (command.has("client_key")) {
      builder.clientKey(Path.of(command.get("client_key")));
    }
    return builder.build();
  }

  private static void onEvent(Command command, Event event) {
    String error =
        event.error() == null ? "" : KINDS.getOrDefault(event.error().getClass(), "other");
    command.emit(
        "hook",
        String.join(
            "&",
            "kind=" + word(event.kind()),
            "names=" + encode(String.join("\n", event.names())),
            "ms=" + event.duration().toMillis(),
            "error=" + error));
    outcome(() -> Thread.sleep(command.number("hook_ms")));
    if (command.has("hook_fails")) {
      throw new IllegalStateException("the hook has failed");
    }
  }

  private static void control(Command command) {
    var fake = (FakeLocker) command.locker();
    int partition = (int) command.number("partition");
    switch (command.get("do")) {
      case "take" -> fake.take(command.get("name"));
      case "release" -> fake.release(command.get("name"));
      case "lose" -> fake.lose(command.get("name"));
      case "assign" -> fake.assign(command.get("pool"), partition);
      case "revoke" -> fake.revoke(command.get("pool"), partition);
      case "lose_partition" -> fake.losePartition(command.get("pool"), partition);
      default -> fake.setAvailable(command.get("do").equals("up"));
    }
  }

  private static String waitLost(Command command) throws InterruptedException {
    Duration timeout = command.has("timeout_ms") ? command.timeout("timeout_ms") : FOREVER;
    return "&lost=" + (HOLDS.get(command.id()).waitLost(timeout) ? 1 : 0);
  }

  private static String holder(Command command) throws InterruptedException {
    return command.locker().holder(command.get("name"))
        .map(one -> "&found=1&client=" + encode(one.client()) + "&token=" + one.token()
            + "&meta=" + encode(one.meta()))
        .orElse("&found=0");
  }

  private static String close(Command command) {
    command.locker().close();
    return "";
  }

  private static Thread background(Command command, String event, Question question) {
    var thread = new Thread(() -> {
      CONTEXT.set(command.id());
      command.emit(event, answer(question));
    });
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  private static void start(Command command, Question question) {
    ORDERS.put(command.id(), new CompletableFuture<>());
    Thread thread = background(command, "left", question);
    if (command.has("cancel_after_us")) {
      long delay = command.number("cancel_after_us");
      CompletableFuture.delayedExecutor(delay, TimeUnit.MICROSECONDS, Runnable::run)
          .execute(thread::interrupt);
    }
  }

  private static LockOptions options(Command command) {
    var options = LockOptions.defaults().withShared(command.has("shared"));
    if (command.has("ttl_ms")) {
      options = options.withTtl(command.duration("ttl_ms"));
    }
    if (command.has("at_least_ms")) {
      options = options.withAtLeast(command.duration("at_least_ms"));
    }
    if (command.has("max_hold_ms")) {
      options = options.withMaxHold(command.duration("max_hold_ms"));
    }
    if (command.has("weight")) {
      options = options.withWeight((int) command.number("weight"));
    }
    if (command.has("keep_ms")) {
      options = options.withKeep(command.duration("keep_ms"));
    }
    return command.has("meta") ? options.withMeta(command.get("meta")) : options;
  }

  private static Held acquire(Command command) throws InterruptedException {
    Duration wait = command.timeout("wait_ms");
    if (command.has("names")) {
      String names = command.get("names");
      List<String> list = names.isEmpty() ? List.of() : List.of(names.split("\n", -1));
      return command.locker().lockAll(list, wait, options(command));
    }
    String name = command.get("name");
    return command.has("limit")
        ? command.locker().permit(name, (int) command.number("limit"), wait, options(command))
        : command.locker().lock(name, wait, options(command));
  }

  private static String hold(Command command) throws InterruptedException, WorkException {
    if (command.has("period_ms")) {
      return "&outcome=" + word(command.locker().oncePer(command.get("name"),
          command.duration("period_ms"), command.timeout("wait_ms"), options(command),
          held -> work(command, held)));
    } else if (command.has("tick")) {
      return "&outcome=" + word(command.locker().once(command.get("name"), command.get("tick"),
          command.timeout("wait_ms"), options(command), held -> work(command, held)));
    }
    try (Held held = acquire(command)) {
      work(command, held);
    }
    return "";
  }

  private static void work(Command command, Held held) throws InterruptedException, WorkException {
    HOLDS.put(command.id(), held);
    command.emit(
        "entered", "token=" + held.token() + "&names=" + encode(String.join("\n", held.names())));
    stay(command);
  }

  private static void stay(Command command) throws InterruptedException, WorkException {
    if (command.has("work_ms")) {
      Thread.sleep(command.number("work_ms"));
      return;
    }
    Command order = ORDERS.get(command.id()).join();
    Thread.sleep(order.number("block_ms"));
    if (order.has("fail")) {
      throw new WorkException();
    }
  }

  private static void watch(Command command, Held held) throws InterruptedException {
    command.emit("watching", "");
    command.emit("watched", "safe_us=" + lastSuccess(held::check));
  }

  /** Repeats a check until it fails, and returns when its last success began. */
  private static long lastSuccess(Call check) throws InterruptedException {
    long safe = 0;
    for (long began = nowMicros(); "kind=ok".equals(outcome(check)); began = nowMicros()) {
      safe = began;
      Thread.sleep(1);
    }
    return safe;
  }

  private static String run(Command command) throws InterruptedException {
    var options = WorkerOptions.of(command.get("worker"));
    if (command.has("address")) {
      options = options.withAddress(command.get("address"));
    }
    if (command.has("ttl_ms")) {
      options = options.withTtl(command.duration("ttl_ms"));
    }
    if (command.has("health")) {
      options = options.withHealthy(() -> isHealthy(command));
    }
    if (command.has("load")) {
      options = options.withLoad(part -> load(command, part));
    }
    if (command.has("save")) {
      options = options.withSave(part -> save(command, part));
    }
    if (command.has("no_work")) {
      command.pool().run(options);
    } else {
      command.pool().run(options, part -> runPartition(command, part));
    }
    return "";
  }

  private static String leavePool(Command command) {
    Pool pool = command.pool();
    boolean hasLeft =
        command.has("timeout_ms") ? pool.leave(command.duration("timeout_ms")) : pool.leave();
    return "&has_left=" + (hasLeft ? 1 : 0);
  }

  private static void callInside(Command command, String place) {
    if (place.equals(command.get("inside"))) {
      command.emit(
          "called", command.get("calls").equals("leave") ? leavePool(command) : close(command));
    }
  }

  private static boolean isHealthy(Command command) throws InterruptedException {
    Health health = HEALTH.get(command.id());
    health.context = CONTEXT.get();
    health.calls.incrementAndGet();
    String state = health.state;
    switch (state) {
      case "hang" -> health.hung.incrementAndGet();
      case "call" -> {
        health.state = "ok";
        callInside(command, "health");
      }
      case "hang-once" -> {
        health.state = "ok";
        new CompletableFuture<Void>().join(); // It ignores interrupts, like a read of a socket.
      }
      default -> {}
    }
    for (; state.equals("hang"); state = health.state) {
      Thread.sleep(10);
    }
    return switch (state) {
      case "ok", "call" -> true;
      case "fail" -> false;
      default -> throw new IllegalStateException(state);
    };
  }

  private static void failAtFirst(Command command, String times, Partition part)
      throws WorkException {
    int call = CALLS.merge(List.of(command.id(), times, part.number()), 1, Integer::sum);
    if (call <= command.number(times)) {
      throw new WorkException();
    }
  }

  private static String lossOf(Partition part) {
    return "&lost=" + ("kind=ok".equals(outcome(part::check)) ? 0 : 1);
  }

  private static String load(Command command, Partition part)
      throws InterruptedException, WorkException {
    command.emit("loading", part, "");
    callInside(command, "load");
    Thread.sleep(command.number("load_ms"));
    failAtFirst(command, "load_fail_times", part);
    command.emit("loaded", part, "");
    return "state-" + part.token();
  }

  private static void save(Command command, Partition part)
      throws InterruptedException, WorkException {
    command.emit("saving", part, "");
    callInside(command, "save");
    Thread.sleep(command.number("save_ms"));
    command.emit("saved", part, lossOf(part));
    if (command.has("save_fails")) {
      throw new WorkException();
    }
  }

  private static void runPartition(Command command, Partition part)
      throws InterruptedException, WorkException {
    command.emit("started", part, "&name=" + encode(part.name()));
    failAtFirst(command, "fail_times", part);
    callInside(command, "function");
    if (command.has("watch")) {
      command.emit("stopped", part, "&checked_us=" + lastSuccess(part::check));
    } else if (command.has("busy")) {
      while (!part.waitMoving(Duration.ZERO)) {
        for (long until = nowMicros() + 1000; nowMicros() < until; ) {
          Thread.onSpinWait();
        }
      }
      command.emit("stopped", part, "");
    } else if (!command.has("returns")) {
      part.waitMoving(FOREVER);
      command.emit("moving", part, lossOf(part));
      Thread.sleep(command.number("stop_ms"));
      command.emit("stopped", part, "");
    }
  }

  private static String serve(Command command) throws InterruptedException, WorkException {
    try (Partition part = command.pool().serve(command.get("key"))) {
      command.emit("entered", part, "");
      callInside(command, "block");
      stay(command);
    }
    return "";
  }

  private static String owner(Command command) throws InterruptedException {
    Pool pool = command.pool();
    String key = command.get("key");
    Duration wait = command.has("wait_ms") ? command.timeout("wait_ms") : Duration.ofSeconds(5);
    Route route = command.has("newer")
        ? pool.owner(key, ROUTES.get(List.of(pool, key)), wait) : pool.owner(key);
    ROUTES.put(List.of(pool, key), route);
    return describe(route);
  }

  private static String describe(Route route) {
    return "&partition=" + route.partition() + "&worker=" + encode(route.worker())
        + "&address=" + encode(route.address()) + "&token=" + route.token();
  }

  private static String partition(Command command) {
    return "&partition=" + (command.has("hex")
        ? command.pool().partition(HexFormat.of().parseHex(command.get("hex")))
        : command.pool().partition(command.get("key")));
  }
}
