/** A node could not be used. A request that was sent to it may have taken effect. */
export class NodeError extends Error {}

/** A node did not answer in time. */
export class NodeSilent extends NodeError {}

/** The login or the certificate failed, or the port is not the Redis port of coordd. */
export class NodeRefused extends NodeError {}
