package io.github.coordd;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** An endpoint of the settings, and the addresses of its host. */
final class Endpoint {
  /** Looks a host up. It may block. */
  interface Resolver {
    InetAddress[] lookUp(String host) throws UnknownHostException;
  }

  final String host;
  final int port;

  /** Those that have failed most recently come last. */
  final List<InetAddress> addresses = new ArrayList<>();

  String lookupError = "";
  private boolean isOutdated = true;
  private boolean isResolving;

  Endpoint(String host, int port) {
    this.host = host;
    this.port = port;
  }

  void recordFailure(InetAddress address) {
    if (addresses.remove(address)) {
      addresses.add(address);
    }
    isOutdated = true;
  }

  /**
   * Looks the host up in the background, at first and after a failure. {@code then} learns whether
   * an address is new. The addresses outlast a lookup that fails.
   */
  void resolve(Loop loop, Resolver resolver, Consumer<Boolean> then) {
    if (!isOutdated || isResolving) {
      return;
    }
    Runnable lookUp = () -> {
      try {
        List<InetAddress> found = List.of(resolver.lookUp(host));
        loop.post(() -> then.accept(finish(found, "")));
      } catch (UnknownHostException | RuntimeException e) {
        loop.post(() -> then.accept(finish(List.copyOf(addresses), e.toString())));
      }
    };
    if (host.matches("(\\d{1,3}\\.){3}\\d{1,3}|.*:.*")) { // An address needs no name server.
      lookUp.run();
    } else {
      Loop.daemon(lookUp, "coordd-lookup").start();
    }
    isResolving = true;
  }

  private boolean finish(List<InetAddress> found, String error) {
    lookupError = error;
    isOutdated = !error.isEmpty();
    isResolving = false;
    addresses.retainAll(found);
    return addresses.addAll(found.stream().filter(one -> !addresses.contains(one)).toList());
  }
}
