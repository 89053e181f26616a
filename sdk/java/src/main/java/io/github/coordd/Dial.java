package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** One round of attempts to connect, which tries each known address once. */
final class Dial implements Connection.Listener {
  private static final String TEMPORARY =
      "(?s)(LOADING|BUSY|QUOTA|LIMIT|OOM|ERR max number of clients).*";

  private final Nodes nodes;
  private final Connector.Client owner;
  private final Map<Endpoint, Map<InetAddress, NodeError>> errors = new LinkedHashMap<>();
  private final List<List<Object>> unanswered = new ArrayList<>();
  private Connection connection;

  Dial(Nodes nodes, Connector.Client owner) {
    this.nodes = nodes;
    this.owner = owner;
    nodes.endpoints.forEach(endpoint -> errors.put(endpoint, new LinkedHashMap<>()));
  }

  void tryNext() {
    for (Endpoint endpoint : owner.isNeeded() ? nodes.endpoints : List.<Endpoint>of()) {
      for (InetAddress address : endpoint.addresses) {
        if (!errors.get(endpoint).containsKey(address)) {
          connect(endpoint, address);
          return;
        }
      }
    }
    giveUp();
  }

  void cancel() {
    if (connection != null) {
      connection.close(false);
    }
  }

  @Override
  public Timeout timeout() {
    return nodes.handshakeTimeout;
  }

  @Override
  public void onReply(Object reply, long waitedMs) throws NodeError {
    nodes.handshakeTimeout.observe(waitedMs);
    nodes.replyTimeout.observe(waitedMs);
    switch (unanswered.removeFirst().getFirst().toString()) {
      case "AUTH" -> checkGreeting(reply, nodes.settings.loginAdvice());
      case "HELLO" -> checkGreeting(reply, "");
      case "INFO" -> {
        checkCluster(reply);
        var link = new Established(nodes, connection, owner);
        connection.listener = link;
        nodes.connections.add(connection);
        owner.onConnected(link);
      }
      default -> {
        // A node that refuses the capability still serves the waits.
      }
    }
  }

  @Override
  public void onPush(Push push) {}

  @Override
  public void onFailure(NodeError error) {
    connection.close(false);
    recordFailure(connection.endpoint, connection.address, error);
  }

  private void connect(Endpoint endpoint, InetAddress address) {
    List<String> login = nodes.settings.login;
    unanswered.clear();
    if (!login.isEmpty()) {
      unanswered.add(List.of("AUTH", login.getFirst(), login.getLast()));
    }
    unanswered.add(List.of("HELLO", 3));
    if (!owner.renews()) {
      unanswered.add(List.of("CLIENT", "CAPA", "WITHDRAW-WAITS"));
    }
    unanswered.add(List.of("INFO", "coordd"));
    try {
      connection = new Connection(nodes.loop, endpoint, address, nodes.settings.tls, this);
      connection.send(unanswered);
    } catch (IOException e) {
      recordFailure(endpoint, address, new NodeError(e.getMessage()));
    }
  }

  private void recordFailure(Endpoint endpoint, InetAddress address, NodeError error) {
    errors.get(endpoint).put(address, error);
    nodes.recordFailure(endpoint, address);
    tryNext();
  }

  private void checkCluster(Object info) throws NodeError {
    // A quota must not keep renewals out, and another cluster cannot renew a session.
    String code = Replies.code(info);
    if (code.equals("NOPERM") || code.equals("QUOTA") && owner.renews()) {
      return;
    }
    checkGreeting(info, "");
    Map<String, String> fields = new HashMap<>();
    info.toString().lines().map(line -> line.split(":", 2)).filter(pair -> pair.length == 2)
        .forEach(pair -> fields.put(pair[0], pair[1]));
    String id = fields.get("cluster_id");
    if (id == null) {
      throw new NodeError.Refused("this is not the Redis port of coordd");
    } else if (id.isEmpty()) {
      throw new NodeError("the node has not joined a cluster yet");
    }
    String listed = fields.getOrDefault("predecessors", "");
    nodes.admit(new Cluster(id, listed.isEmpty() ? List.of() : List.of(listed.split(","))));
    connection.node = fields.getOrDefault("node_id", connection.node);
  }

  private void giveUp() {
    List<Cluster> others = errors.values().stream().map(Dial::otherCluster).toList();
    if (others.stream().allMatch(cluster -> cluster != null)) {
      nodes.moveTo(others.getFirst());
    }
    List<String> problems = new ArrayList<>();
    int refusing = 0;
    for (var entry : errors.entrySet()) {
      Endpoint endpoint = entry.getKey();
      var failures = entry.getValue().values();
      refusing += failures.stream().anyMatch(NodeError.Refused.class::isInstance) ? 1 : 0;
      String problem = !failures.isEmpty()
          ? String.join(", ", failures.stream().map(NodeError::getMessage).toList())
          : endpoint.lookupError.isEmpty() ? "no address is known yet" : endpoint.lookupError;
      problems.add(endpoint.host + ":" + endpoint.port + ": " + problem);
    }
    String report = String.join("; ", problems);
    owner.onConnectFailed(
        2 * refusing > errors.size() ? new NodeError.Refused(report) : new NodeError(report));
  }

  private static void checkGreeting(Object reply, String advice) throws NodeError {
    if (reply instanceof ReplyError error) {
      // Servers quote the arguments of an unknown command, which may be the password.
      String message = error.text().replaceAll("(?s)(unknown command).*", "$1");
      throw message.matches(TEMPORARY)
          ? new NodeError(message) : new NodeError.Refused(message + advice);
    }
  }

  /** Judges IPv4 and IPv6 separately, because a node may listen on only one of them. */
  private static Cluster otherCluster(Map<InetAddress, NodeError> errors) {
    for (boolean ipv6 : List.of(false, true)) {
      List<NodeError> family = errors.keySet().stream()
          .filter(address -> address instanceof Inet6Address == ipv6).map(errors::get).toList();
      if (!family.isEmpty() && family.stream().allMatch(NodeError.OtherCluster.class::isInstance)) {
        return ((NodeError.OtherCluster) family.getFirst()).cluster;
      }
    }
    return null;
  }

  /** A connection that has passed the checks, as its pipeline uses it. */
  private record Established(Nodes nodes, Connection connection, Connector.Client client)
      implements Link, Connection.Listener {
    @Override
    public void send(List<List<Object>> commands) {
      connection.send(commands);
    }

    @Override
    public void close(boolean keepWaits) {
      nodes.connections.remove(connection);
      connection.close(keepWaits);
    }

    @Override
    public void avoidNode(NodeError error) {
      nodes.leave(connection, error);
    }

    @Override
    public Timeout timeout() {
      return nodes.replyTimeout;
    }

    @Override
    public void onReply(Object reply, long waitedMs) {
      nodes.replyTimeout.observe(waitedMs);
      client.onReply(reply);
    }

    @Override
    public void onPush(Push push) {
      client.onPush(push);
    }

    @Override
    public void onFailure(NodeError error) {
      client.onFailure(error);
    }
  }
}
