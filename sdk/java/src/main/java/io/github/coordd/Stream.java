package io.github.coordd;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;

/** The bytes of a socket that never blocks, with or without TLS. */
final class Stream {
  private static final int BUFFER_BYTES = 1 << 16;

  private final SocketChannel channel;
  private final SSLEngine tls;
  private final String host;
  private final ByteBuffer received = ByteBuffer.allocate(BUFFER_BYTES);
  private final ByteBuffer decrypted = ByteBuffer.allocate(BUFFER_BYTES);
  private final ByteBuffer encrypted = ByteBuffer.allocate(BUFFER_BYTES).limit(0);
  private ByteBuffer unsent = ByteBuffer.allocate(0);
  private boolean isEstablished;

  /** {@code tls} is null without TLS. */
  Stream(SocketChannel channel, SSLEngine tls, String host) throws IOException {
    this.channel = channel;
    this.tls = tls;
    this.host = host;
    isEstablished = tls == null;
    if (tls != null) {
      tls.beginHandshake();
    }
  }

  boolean isEstablished() {
    return isEstablished;
  }

  /** Adds bytes for the next {@link #flush}. */
  void write(byte[] data) {
    unsent = ByteBuffer.allocate(unsent.remaining() + data.length).put(unsent).put(data).flip();
  }

  /** Sends what it can, and reports whether the socket was too full for the rest. */
  boolean flush() throws IOException {
    if (tls == null) {
      send(unsent);
      return unsent.hasRemaining();
    }
    while (send(encrypted)) {
      boolean hasData = isEstablished && unsent.hasRemaining();
      if (!hasData && tls.getHandshakeStatus() != HandshakeStatus.NEED_WRAP) {
        return false;
      }
      // No command is sent before the node's name has been checked.
      SSLEngineResult result = tls.wrap(hasData ? unsent : unsent.slice(0, 0), encrypted.clear());
      encrypted.flip();
      advance(result);
      if (result.bytesProduced() == 0) {
        return false;
      }
    }
    return true;
  }

  /** Passes the bytes that have arrived to a reader. It returns false at the end of the stream. */
  boolean read(Resp reader) throws IOException {
    final int count = channel.read(received);
    received.flip();
    try {
      if (tls == null) {
        reader.feed(received);
      }
      while (received.hasRemaining()) {
        SSLEngineResult result = tls.unwrap(received, decrypted.clear());
        reader.feed(decrypted.flip());
        advance(result);
        if (result.getStatus() == Status.CLOSED) {
          return false;
        }
        if (result.getStatus() != Status.OK || (flush() && result.bytesConsumed() == 0)) {
          break;
        }
      }
    } finally {
      received.compact();
    }
    return count >= 0;
  }

  private void advance(SSLEngineResult result) throws IOException {
    for (Runnable task; (task = tls.getDelegatedTask()) != null; ) {
      task.run();
    }
    if (result.getHandshakeStatus() == HandshakeStatus.FINISHED && !isEstablished) {
      Tls.checkHost(tls, host);
      isEstablished = true;
    }
  }

  /** Reports whether the buffer is empty now. */
  private boolean send(ByteBuffer buffer) {
    try {
      if (buffer.hasRemaining()) {
        channel.write(buffer);
      }
    } catch (IOException _) {
      // A node that refuses a client certificate says why and hangs up. The next read gets either.
      buffer.position(buffer.limit());
    }
    return !buffer.hasRemaining();
  }
}
