import type { NodeError } from "./failures.js";
import type { Loop } from "./loop.js";
import type { Command, Push, Reply } from "./resp.js";

/** An open connection to a node, or to a FakeCluster. */
export interface Link {
  /** Sends commands together. All earlier ones must have been answered. It may answer at once. */
  send(commands: Command[]): void;
  /** `keepSubscriptions` tells the node that the client lives, and will subscribe again. */
  close(keepSubscriptions: boolean): void;
  /** Makes further attempts prefer other nodes. */
  avoidNode(error: NodeError): void;
}

/** Takes what arrives on a connection. */
export interface Listener {
  /** It may throw a NodeError, which fails the connection. */
  onReply(reply: Reply): void;
  onPush(push: Push): void;
  /** It must close the connection. */
  onFailure(error: NodeError): void;
}

/** The pipeline for which a link is made. */
export interface LinkUser extends Listener {
  readonly renews: boolean;
  isNeeded(): boolean;
  onConnected(link: Link): void;
  /** The error is a NodeRefused if most endpoints have refused the client. */
  onConnectFailed(error: NodeError): void;
}

/** Starts one attempt to connect, which may end at once. It returns a function that cancels it. */
export type Connector = (user: LinkUser) => () => void;

/** What a Connector needs from its engine. */
export interface ConnectorHost {
  readonly loop: Loop;
  onClusterChanged(): void;
  /** Ends the pauses after failed attempts. */
  reconnectNow(): void;
}
