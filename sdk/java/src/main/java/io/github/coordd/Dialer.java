package io.github.coordd;

/** Connects to the nodes of a real cluster. */
record Dialer(Nodes nodes) implements Connector {
  private static final long IDLE_MS = 30_000;

  @Override
  public long prepare() {
    return nodes.resolve();
  }

  @Override
  public Runnable connect(Client client) {
    var dial = new Dial(nodes, client);
    dial.tryNext();
    return dial::cancel;
  }

  @Override
  public long idleMs() {
    return IDLE_MS;
  }
}
