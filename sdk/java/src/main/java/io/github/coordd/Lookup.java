package io.github.coordd;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/**
 * Looks one host up repeatedly, without being limited to the JVM's cache. Its calls block, and must
 * not overlap.
 *
 * <p>The JVM keeps each answer for 30 s and each failure for 10 s, which is too long for a holder
 * whose node has moved, and only a setting of the whole JVM changes that. But its cache compares
 * names exactly, whereas DNS ignores their case. So each lookup after the first also asks for the
 * name in another mix of upper and lower case. The answer for the given spelling counts too, and
 * comes first, because some sources, such as {@code jdk.net.hosts.file}, know only that one.
 */
final class Lookup {
  /** This bounds the entries that one host adds to a cache that never expires. */
  private static final int MAX_VARIED_LETTERS = 10;

  /** Asks the JVM. */
  interface Resolver {
    InetAddress[] lookUp(String host) throws UnknownHostException;
  }

  private final String host;
  private final int[] letters;

  /** The start is random, so that several Lockers rarely use each other's spellings. */
  private long count = ThreadLocalRandom.current().nextInt(1 << MAX_VARIED_LETTERS);

  private boolean isFirst = true;

  Lookup(String host) {
    this.host = host;
    letters = isAddress() ? new int[0] : IntStream.range(0, host.length())
        .filter(i -> host.charAt(i) < 128 && Character.isLetter(host.charAt(i)))
        .limit(MAX_VARIED_LETTERS).toArray();
  }

  /** Reports whether the host needs no name server. */
  boolean isAddress() {
    return host.matches("(\\d{1,3}\\.){3}\\d{1,3}|.*:.*");
  }

  /** Returns at least one address. */
  List<InetAddress> run(Resolver resolver) throws UnknownHostException {
    List<String> names = isFirst || letters.length == 0 ? List.of(host) : List.of(host, respell());
    isFirst = false;
    Set<InetAddress> found = new LinkedHashSet<>();
    UnknownHostException error = null;
    for (String name : names) {
      try {
        found.addAll(List.of(resolver.lookUp(name)));
      } catch (UnknownHostException e) {
        error = error == null ? e : error;
      }
    }
    if (found.isEmpty()) {
      throw error;
    }
    return List.copyOf(found);
  }

  /** Returns each of the other spellings in turn. */
  private String respell() {
    long flipped = count++ % ((1 << letters.length) - 1) + 1;
    char[] name = host.toCharArray();
    for (int bit = 0; bit < letters.length; bit++) {
      if ((flipped >> bit & 1) == 1) {
        name[letters[bit]] ^= 'a' - 'A';
      }
    }
    return new String(name);
  }
}
