package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What the replies to the package's commands mean. */
final class Replies {
  /** Errors that another node or a new login may not give. */
  static final Set<String> NODE_CODES = Set.of("LOADING", "BUSY", "NOAUTH");

  static final Set<String> LIMIT_CODES = Set.of("QUOTA", "LIMIT", "OOM");

  private static final Pattern OLD_NODE =
      Pattern.compile("ERR (unknown command|LOCK.ACQUIRE does not know \"(TICK|PERIOD)\")");
  private static final Pattern JSON_FIELD =
      Pattern.compile("[{,]\"(\\w+)\":\"((?:[^\"\\\\]|\\\\.)++)\"");
  private static final Pattern JSON_ESCAPE = Pattern.compile("\\\\u(\\p{XDigit}{4})|\\\\(.)");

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

  /** Reports whether a node has refused a command or an option that release 0.14 lacks. */
  static boolean isFromOldNode(Object reply) {
    return reply instanceof ReplyError error && OLD_NODE.matcher(error.text()).lookingAt();
  }

  /** Returns the error for a refused command. A node's NOPERM names no more than one cause. */
  static MisconfiguredException misconfigured(ReplyError error, String verb, String label) {
    return new MisconfiguredException(error.text() + (error.code().equals("NOPERM")
        ? "; the call needs the permission " + verb.toLowerCase(Locale.ROOT) + " for " + label
        : isFromOldNode(error) ? "; upgrade the nodes first" : ""));
  }

  static MisconfiguredException otherPartitions(Object reply, String label, int partitions) {
    return new MisconfiguredException(
        label + " has " + number(reply, "partitions") + " partitions, not " + partitions);
  }

  /** Returns the value with which to repeat a command after CONFLICT, or null. */
  static String current(Object reply) {
    String text = asError(reply).text();
    return code(reply).equals("CONFLICT")
        ? rawDetail(text.substring(text.lastIndexOf(" {") + 1), "current") : null;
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
    return rawDetail(details(held), "session"); // An ID has no escapes.
  }

  static LockBusyException busyError(String label, ReplyError held, boolean isOwn) {
    String details = details(held);
    String client = detail(details, "client");
    return new LockBusyException(label, client == null ? detail(details, "holder") : client, isOwn);
  }

  private static String details(ReplyError error) {
    // The name and the owner come before the details, and may look like their start. In JSON, a
    // quote inside a string is escaped, so the last match is the right one.
    int start = error.text().lastIndexOf(" {\"name\":");
    return start < 0 ? "" : error.text().substring(start);
  }

  /** Returns a string of a flat JSON object, or null if it is missing or empty. */
  private static String detail(String json, String name) {
    String raw = rawDetail(json, name);
    return raw == null ? null : unescape(raw);
  }

  private static String rawDetail(String json, String name) {
    Matcher field = JSON_FIELD.matcher(json);
    while (field.find()) {
      if (field.group(1).equals(name)) {
        return field.group(2);
      }
    }
    return null;
  }

  private static String unescape(String json) {
    return JSON_ESCAPE.matcher(json).replaceAll(escape ->
        Matcher.quoteReplacement(escape.group(1) != null
            ? Character.toString(Integer.parseInt(escape.group(1), 16))
            : escape.group().replace("\\/", "/").translateEscapes()));
  }
}
