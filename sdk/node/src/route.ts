/** The owner of a partition, as the local copy of a pool's table has it. */
export interface Route {
  readonly partition: number;
  /** The ID of the owner. It is empty while the partition has none. */
  readonly worker: string;
  /** The option `address` of the owner, or "". */
  readonly address: string;
  /** The fencing token of the owner. */
  readonly token: bigint;
  /** It changes when the pool is deleted and created again. */
  readonly incarnation: string;
}
