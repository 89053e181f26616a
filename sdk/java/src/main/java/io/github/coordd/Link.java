package io.github.coordd;

import java.util.List;

/** A connection to a node, or to a {@link FakeCluster}. */
interface Link {
  /** Sends commands together. All earlier ones must have been answered. */
  void send(List<List<Object>> commands);

  /** {@code keepWaits} tells the node that the client lives, so that its waits stay queued. */
  void close(boolean keepWaits);

  /** Makes new connections prefer other nodes, after this one has been closed for an error. */
  default void avoidNode(NodeError error) {}
}
