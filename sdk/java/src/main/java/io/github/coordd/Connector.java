package io.github.coordd;

import io.github.coordd.Resp.Push;

/** Gives the pipelines their links: to the nodes, or to a {@link FakeCluster}. */
interface Connector {
  /** The pipeline for which an attempt is made, and which then gets the events of its link. */
  interface Client {
    boolean renews();

    boolean isNeeded();

    void onConnected(Link link);

    /** The error is a refusal if most endpoints have refused the client. */
    void onConnectFailed(NodeError error);

    void onReply(Object reply);

    void onPush(Push push);

    /** It must close the link. */
    void onFailure(NodeError error);
  }

  /** Starts what an attempt needs, and returns the earliest time for one. */
  long prepare();

  /** Starts one attempt, which may end before this returns. The result cancels the attempt. */
  Runnable connect(Client client);

  /** Returns how long an unused link is worth keeping. */
  long idleMs();
}
