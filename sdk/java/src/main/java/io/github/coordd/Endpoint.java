package io.github.coordd;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** An endpoint of the settings, and the addresses of its host. */
final class Endpoint {
  /** A node can get another address while the client uses the other nodes. */
  private static final long FRESH_MS = 10_000;

  final String host;
  final int port;

  /** Those that have failed most recently come last. */
  final List<InetAddress> addresses = new ArrayList<>();

  String lookupError = "";
  private final Lookup lookup;
  private long freshUntil = Long.MIN_VALUE;
  private boolean isResolving;

  Endpoint(String host, int port) {
    this.host = host;
    this.port = port;
    lookup = new Lookup(host);
  }

  void recordFailure(InetAddress address) {
    if (addresses.remove(address)) {
      addresses.add(address);
    }
    freshUntil = Long.MIN_VALUE;
  }

  /**
   * Looks the host up in the background, unless its addresses are fresh. {@code then} learns
   * whether an address is new. The addresses outlast a lookup that fails.
   */
  void resolve(Loop loop, Lookup.Resolver resolver, Consumer<Boolean> then) {
    if (isResolving || loop.clock.now() < freshUntil) {
      return;
    }
    Runnable lookUp = () -> {
      try {
        List<InetAddress> found = lookup.run(resolver);
        loop.post(() -> then.accept(finish(loop, found, "")));
      } catch (UnknownHostException | RuntimeException e) {
        loop.post(() -> then.accept(finish(loop, List.copyOf(addresses), e.toString())));
      }
    };
    if (lookup.isAddress()) {
      lookUp.run();
    } else {
      try {
        Loop.daemon(lookUp, "coordd-lookup").start();
      } catch (OutOfMemoryError e) { // The known addresses need no thread.
        loop.post(() -> then.accept(finish(loop, List.copyOf(addresses), e.toString())));
      }
    }
    isResolving = true;
  }

  private boolean finish(Loop loop, List<InetAddress> found, String error) {
    lookupError = error;
    freshUntil = error.isEmpty() ? loop.clock.now() + FRESH_MS : Long.MIN_VALUE;
    isResolving = false;
    addresses.retainAll(found);
    return addresses.addAll(found.stream().filter(one -> !addresses.contains(one)).toList());
  }
}
