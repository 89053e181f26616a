package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/** What the replies to the package's commands mean. */
final class Replies {
  /** Errors that another node or a new login may not give. */
  static final Set<String> NODE_CODES = Set.of("LOADING", "BUSY", "NOAUTH");

  static final Set<String> LIMIT_CODES = Set.of("QUOTA", "LIMIT", "OOM");

  private Replies() {}

  /** Returns a field of a map, or null. */
  static String text(Object reply, String field) {
    return reply instanceof Map<?, ?> map && map.get(field) instanceof String text ? text : null;
  }

  /** Returns a field of a map, or null. */
  static Long integer(Object reply, String field) {
    return reply instanceof Map<?, ?> map && map.get(field) instanceof Long number ? number : null;
  }

  /** Returns a field of a map, or 0. */
  static long number(Object reply, String field) {
    return Objects.requireNonNullElse(integer(reply, field), 0L);
  }

  /** Returns a field of a map, or an empty list. */
  static List<?> list(Object reply, String field) {
    return reply instanceof Map<?, ?> map && map.get(field) instanceof List<?> list
        ? list : List.of();
  }

  static boolean hasLease(Object reply) {
    return integer(reply, "now_ms") != null && integer(reply, "deadline_ms") != null;
  }

  static boolean isSession(Object reply) {
    return hasLease(reply) && text(reply, "session") != null && text(reply, "secret") != null;
  }

  /** Returns what a push is about: a waiter's ID, or its kind and its pool, or null. */
  static String subjectOf(Push push) {
    List<Object> items = push.items();
    return items.size() == 3 ? items.get(0) + " " + items.get(1)
        : items.size() == 4 && items.get(2) instanceof String id ? id : null;
  }

  /** Returns the first word of an error, or "" for any other reply. */
  static String code(Object reply) {
    return reply instanceof ReplyError error ? error.code() : "";
  }

  /** Returns the error for a reply that has none of the forms of its command. */
  static ReplyError asError(Object reply) {
    return reply instanceof ReplyError error ? error : new ReplyError("ERR unexpected reply");
  }

  static MisconfiguredException otherPartitions(Object reply, String label, int partitions) {
    return new MisconfiguredException(
        label + " has " + number(reply, "partitions") + " partitions, not " + partitions);
  }

  /** Returns the value with which to repeat a command after CONFLICT, or null. */
  static String current(Object reply) {
    return code(reply).equals("CONFLICT") ? details(asError(reply)).get("current") : null;
  }

  /** Returns the first holder in a reply to LOCK.INFO whose hold has not ended. */
  static Optional<Holder> holder(Object info) {
    if (!"held".equals(text(info, "state"))) {
      return Optional.empty();
    }
    // A Redis key has no list of holders, but a token.
    List<?> holders = ((Map<?, ?>) info).get("holders") instanceof List<?> list && !list.isEmpty()
        ? list : List.of(info);
    return holders.stream().filter(one -> textOrEmpty(one, "kept").isEmpty()).findFirst()
        .map(one -> new Holder(textOrEmpty(one, "client"),
            number(one, "token"), textOrEmpty(one, "meta")));
  }

  private static String textOrEmpty(Object reply, String field) {
    return Objects.requireNonNullElse(text(reply, field), "");
  }

  /** Returns the session that a reply HELD names, or null. */
  static String holdingSession(ReplyError held) {
    return details(held).get("session");
  }

  static LockBusyException busyError(String label, ReplyError held, boolean isOwn) {
    Map<String, String> details = details(held);
    return new LockBusyException(
        label, details.getOrDefault("client", details.get("holder")), isOwn);
  }

  /**
   * Returns the fields of an error's details whose values are strings that are not empty. The text
   * before the details may look like JSON too, but the details cannot contain their own start.
   */
  static Map<String, String> details(ReplyError error) {
    Map<String, String> fields = new HashMap<>();
    String text = error.text();
    String name = null;
    int depth = 0;
    for (int i = text.lastIndexOf(" {\""); i >= 0 && i < text.length(); i++) {
      switch (text.charAt(i)) {
        case '{', '[' -> depth++;
        case '}', ']' -> depth--;
        case ',' -> name = null;
        case '"' -> {
          var string = new StringBuilder();
          i = readString(text, i + 1, string);
          if (name == null) {
            name = string.toString();
          } else if (depth == 1 && !string.isEmpty()) {
            fields.put(name, string.toString());
          }
        }
        default -> {}
      }
    }
    return depth == 0 ? fields : Map.of();
  }

  /** Appends the characters of a JSON string, and returns the position of its closing quote. */
  private static int readString(String json, int start, StringBuilder string) {
    int i = start;
    for (; i < json.length() - 1 && json.charAt(i) != '"'; i++) {
      if (json.charAt(i) != '\\') {
        string.append(json.charAt(i));
      } else if (json.charAt(++i) == 'u' && hasFourHexDigits(json, i + 1)) {
        string.append((char) HexFormat.fromHexDigits(json, i + 1, i + 5));
        i += 4;
      } else {
        int control = "bfnrt".indexOf(json.charAt(i));
        string.append(control < 0 ? json.charAt(i) : "\b\f\n\r\t".charAt(control));
      }
    }
    return i;
  }

  private static boolean hasFourHexDigits(String text, int start) {
    return start + 4 <= text.length()
        && text.substring(start, start + 4).chars().allMatch(HexFormat::isHexDigit);
  }
}
