package io.github.coordd;

/**
 * The holder of a lock, at the time of {@link Locker#holder}.
 *
 * @param client the process, such as {@code web-1[812] billing.jar}. It is empty for a Redis key,
 *     and for a client that has no name.
 * @param token its fencing token
 * @param meta the text of {@link LockOptions#withMeta}, which may be empty
 */
public record Holder(String client, long token, String meta) {}
