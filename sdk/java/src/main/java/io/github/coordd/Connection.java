package io.github.coordd;

import io.github.coordd.Resp.Push;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.List;
import javax.net.ssl.SSLException;

/** One connection to a node. It is not opened again, and is silent once it is closed. */
final class Connection {
  interface Listener {
    Timeout timeout();

    /** An error fails the connection. */
    void onReply(Object reply, long waitedMs) throws NodeError;

    void onPush(Push push);

    /** It must close the connection. */
    void onFailure(NodeError error);
  }

  final Endpoint endpoint;
  final InetAddress address;
  Listener listener;

  /** The ID of the node, or else its address. */
  String node;

  private final Clock clock;
  private final SocketChannel channel;
  private final SelectionKey key;
  private final Stream stream;
  private final Resp reader = new Resp();
  private final Loop.Timer timer;

  /** The channel closes itself if it cannot connect, which still has to be reported. */
  private boolean isOpen = true;

  private int unanswered;
  private long stepBegan;
  private long stepLimitMs;

  /** Throws if the socket cannot be opened. Later failures go to the listener. */
  Connection(Loop loop, Endpoint endpoint, InetAddress address, Tls tls, Listener listener)
      throws IOException {
    this.endpoint = endpoint;
    this.address = address;
    this.listener = listener;
    node = address + ":" + endpoint.port;
    clock = loop.clock;
    timer = loop.new Timer(this::onTimeout);
    var engine = tls == null ? null : tls.engine(endpoint.host, endpoint.port);
    channel = SocketChannel.open();
    try {
      stream = new Stream(channel, engine, endpoint.host);
      channel.configureBlocking(false);
      channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
      boolean isConnected = channel.connect(new InetSocketAddress(address, endpoint.port));
      key = loop.register(channel, isConnected ? SelectionKey.OP_WRITE : SelectionKey.OP_CONNECT,
          this::onReady);
    } catch (IOException | UnsupportedAddressTypeException e) {
      channel.close();
      throw new NodeError(e.toString());
    }
  }

  void send(List<List<Object>> commands) {
    unanswered = commands.size();
    try {
      write(commands);
      beginStep();
    } catch (IOException e) {
      fail(e);
    }
  }

  void close(boolean keepWaits) {
    isOpen = false;
    timer.set(Loop.NEVER);
    try (channel) {
      if (keepWaits) {
        write(List.of(List.of("QUIT")));
      }
    } catch (IOException _) {
      // The socket is closed nevertheless.
    }
  }

  void fail(IOException error) {
    if (isOpen) {
      listener.onFailure(error instanceof NodeError known ? known
          : error instanceof SSLException ? new NodeError.Refused("TLS failed: " + error)
          : new NodeError(error.toString()));
    }
  }

  private void write(List<List<Object>> commands) throws IOException {
    stream.write(Resp.encode(commands));
    if (channel.isConnected()) {
      flush();
    }
  }

  private void flush() throws IOException {
    key.interestOps(SelectionKey.OP_READ | (stream.flush() ? SelectionKey.OP_WRITE : 0));
  }

  private void beginStep() {
    stepBegan = clock.now();
    stepLimitMs = listener.timeout().currentMs();
    timer.set(unanswered > 0 ? stepBegan + stepLimitMs : Loop.NEVER);
  }

  private void onTimeout() {
    listener.timeout().observe(stepLimitMs);
    fail(new NodeError.Silent("no answer within " + stepLimitMs + " ms"));
  }

  private void onReady() {
    try {
      if (!isOpen || !channel.finishConnect()) {
        return;
      }
      final boolean isHandshake = key.isConnectable() || !stream.isEstablished();
      final boolean continues = !key.isReadable() || stream.read(reader);
      boolean hasReply = deliver();
      if (!continues) {
        throw new NodeError("the node has closed the connection");
      }
      if (isOpen) {
        flush();
        if (hasReply || isHandshake) {
          beginStep();
        }
      }
    } catch (IOException e) {
      fail(e);
    }
  }

  private boolean deliver() throws NodeError {
    // Time beyond the limit was spent in this process, and says nothing about the node.
    long waitedMs = Math.min(clock.exactNow() - stepBegan, stepLimitMs);
    int before = unanswered;
    for (Object message; isOpen && (message = reader.next()) != null; ) {
      if (message instanceof Push push) {
        listener.onPush(push);
      } else if (unanswered > 0) {
        unanswered--;
        listener.onReply(message, waitedMs);
      } else {
        String reason = Replies.asError(message).text();
        throw new NodeError("the node has ended the connection: " + reason);
      }
    }
    return unanswered != before;
  }
}
