package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;

/** A scripted node, for events that a real cluster cannot produce at a chosen instant. */
final class FakeNode implements AutoCloseable {
  static final String SESSION = map("session", "1-0", "secret", "s", "now_ms", 1000,
      "deadline_ms", 31_000, "losses_total", 0);
  static final String GRANT = map("token", Long.MAX_VALUE);
  static final String QUEUED = map("queued", 1, "waiter", "2-0");

  /** The reply to each command, in RESP. An empty one is silence. */
  final Map<String, Callable<String>> replies = new ConcurrentHashMap<>(Map.of(
      "INFO", () -> bulk("cluster_id:a\r\nnode_id:n" + address() + "\r\n"),
      "SESSION.OPEN", () -> SESSION, "SESSION.RENEW", () -> SESSION,
      "LOCK.ACQUIRE", () -> GRANT, "SESSION.CLOSE", () -> "+OK\r\n",
      "HELLO", () -> "+OK\r\n"));

  final List<String> requests = new CopyOnWriteArrayList<>();
  final List<Socket> connections = new CopyOnWriteArrayList<>();
  private final ServerSocket listener;

  FakeNode() throws IOException {
    this(new ServerSocket(0, 50, InetAddress.getLoopbackAddress()));
  }

  FakeNode(ServerSocket listener) {
    this.listener = listener;
    background(() -> {
      while (true) {
        Socket socket = listener.accept();
        connections.add(socket);
        background(() -> serve(socket));
      }
    });
  }

  static Engine engine(Map<String, String> arguments, Clock clock) {
    var settings = new Settings(arguments, Map.of());
    return new Engine(clock, null, engine -> new Dialer(new Nodes(engine, settings)));
  }

  static Nodes nodes(Engine engine) {
    return ((Dialer) engine.connector).nodes();
  }

  static <T> FutureTask<T> background(Callable<T> work) {
    var task = new FutureTask<>(work);
    var thread = new Thread(task);
    thread.setDaemon(true);
    thread.start();
    return task;
  }

  static String bulk(Object value) {
    return "$" + value.toString().length() + "\r\n" + value + "\r\n";
  }

  static String map(Object... words) {
    var reply = new StringBuilder("%" + words.length / 2 + "\r\n");
    for (Object word : words) {
      reply.append(word instanceof Number ? ":" + word + "\r\n" : bulk(word));
    }
    return reply.toString();
  }

  private Void serve(Socket socket) throws Exception {
    try (socket) {
      socket.setTcpNoDelay(true);
      var reader = new Resp(); // A request has the same form as a reply.
      var buffer = new byte[4096];
      for (int count; (count = socket.getInputStream().read(buffer)) > 0; ) {
        reader.feed(ByteBuffer.wrap(buffer, 0, count));
        while (reader.next() instanceof List<?> request) {
          List<String> words = request.stream().map(Object::toString).toList();
          var reply = replies.getOrDefault(words.get(0),
              () -> "-ERR unknown command " + words + "\r\n");
          requests.add(String.join(" ", words));
          socket.getOutputStream().write(reply.call().getBytes(UTF_8));
        }
      }
      return null;
    }
  }

  /** Pushes the grant for the place in {@link #QUEUED} to every connection. */
  void grant() throws IOException {
    String push = ">4\r\n+granted\r\n+a\r\n+2-0\r\n" + GRANT;
    for (Socket socket : connections) {
      if (!socket.isClosed()) {
        socket.getOutputStream().write(push.getBytes(UTF_8));
      }
    }
  }

  String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  long count(String prefix) {
    return requests.stream().filter(request -> request.startsWith(prefix)).count();
  }

  /** Waits for a number of requests. The test's timeout ends a wait that is too long. */
  void await(String prefix, int count) throws InterruptedException {
    while (count(prefix) < count) {
      Thread.sleep(10);
    }
  }

  void disconnect() throws IOException {
    for (Socket socket : connections) {
      socket.close();
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
    disconnect();
  }
}
