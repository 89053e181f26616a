package io.github.coordd;

import java.io.IOException;

/** A node could not be used. A request that was sent to it may have taken effect. */
@SuppressWarnings("serial") // It never leaves the package.
class NodeError extends IOException {
  NodeError(String message) {
    super(message);
  }

  /** A node did not answer in time. */
  static final class Silent extends NodeError {
    Silent(String message) {
      super(message);
    }
  }

  /** The login or the certificate failed, or the port is not the Redis port of coordd. */
  static final class Refused extends NodeError {
    Refused(String message) {
      super(message);
    }
  }

  /** A node belongs to another cluster than the pinned one. */
  static final class OtherCluster extends NodeError {
    final Cluster cluster;

    OtherCluster(Cluster cluster) {
      super("the node belongs to another cluster, " + cluster.id());
      this.cluster = cluster;
    }
  }
}
