package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Writes commands, and splits the bytes of one connection into the messages of RESP3. A message is
 * a String, Long, List, Map, {@link Push} or {@link ReplyError}. Null is an empty List.
 */
final class Resp {
  /** The limit of one message. The largest grant has 4 MiB of names. */
  static final int MAX_BYTES = 16 << 20;

  static final int MAX_DEPTH = 8;

  /** A message that answers no request. */
  record Push(List<Object> items) {}

  /** An error reply of a node. */
  record ReplyError(String text) {
    String code() {
      return text.split(" ", 2)[0];
    }
  }

  private byte[] input = new byte[0];
  private int start;
  private int position;
  private int limit;

  static byte[] encode(List<List<Object>> commands) {
    var text = new StringBuilder();
    for (List<Object> command : commands) {
      text.append('*').append(command.size()).append("\r\n");
      for (Object value : command) {
        String word = value.toString();
        text.append('$').append(word.getBytes(UTF_8).length).append("\r\n");
        text.append(word).append("\r\n");
      }
    }
    return text.toString().getBytes(UTF_8);
  }

  /** Takes the remaining bytes of a buffer. */
  void feed(ByteBuffer data) {
    int kept = limit - start;
    int count = data.remaining();
    if (kept == 0 || limit + count > input.length) { // Doubling limits the copies of a large grant.
      input = Arrays.copyOfRange(input, start, start + 2 * kept + count);
      start = 0;
      limit = kept;
    }
    data.get(input, limit, count);
    limit += count;
  }

  /** Returns the next message, or null if it is incomplete. It refuses any other protocol. */
  Object next() throws NodeError.Refused {
    position = start;
    try {
      Object message = parse(0);
      if (message != null) {
        start = position;
      } else if (limit - start > MAX_BYTES) {
        throw new NodeError.Refused("a reply has more than " + MAX_BYTES + " bytes");
      }
      return message;
    } catch (IllegalArgumentException _) {
      throw new NodeError.Refused("this is not the Redis port of coordd");
    }
  }

  private Object parse(int depth) {
    if (position >= limit) {
      return null;
    }
    char kind = (char) input[position];
    require("$:%*~>=-_+,#(".indexOf(kind) >= 0 && depth <= MAX_DEPTH);
    int end = position;
    while (end + 1 < limit && (input[end] != '\r' || input[end + 1] != '\n')) {
      end++;
    }
    if (end + 1 >= limit) {
      return null;
    }
    String line = new String(input, position + 1, end - position - 1, UTF_8);
    position = end + 2;
    return switch (kind) {
      case ':' -> Long.valueOf(line);
      case '-' -> new ReplyError(line);
      case '_' -> List.of();
      case '+', ',', '#', '(' -> line;
      default -> parseSized(kind, Integer.parseInt(line), depth);
    };
  }

  private Object parseSized(char kind, int size, int depth) {
    if (size == -1) {
      return List.of();
    }
    require(size >= 0 && size <= MAX_BYTES);
    if (kind == '$' || kind == '=') {
      int skipped = kind == '=' ? Math.min(4, size) : 0; // the name of the format
      position += size + 2;
      return position > limit
          ? null : new String(input, position - size - 2 + skipped, size - skipped, UTF_8);
    }
    List<Object> items = new ArrayList<>();
    while (items.size() < (kind == '%' ? 2 * size : size)) {
      Object item = parse(depth + 1);
      if (item == null) {
        return null;
      }
      items.add(item);
    }
    if (kind != '%') {
      return kind == '>' ? new Push(items) : items;
    }
    Map<Object, Object> map = new HashMap<>();
    for (int i = 0; i < items.size(); i += 2) {
      map.put(items.get(i), items.get(i + 1));
    }
    return map;
  }

  private static void require(boolean isValid) {
    if (!isValid) {
      throw new IllegalArgumentException();
    }
  }
}
