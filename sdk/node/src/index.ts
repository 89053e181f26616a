export {
  CoorddError,
  LockBusyError,
  LockerClosedError,
  LockLostError,
  MisconfiguredError,
  NotOwnerError,
  ParkedError,
  UnavailableError,
} from "./errors.js";
export { FakeLocker } from "./fake-locker.js";
export { Locker } from "./locker.js";
export type {
  OwnerOptions,
  Partition,
  PartitionWork,
  Pool,
  PoolOptions,
  WorkerOptions,
} from "./pool-types.js";
export type { Route } from "./route.js";
export type {
  Held,
  Holder,
  LockerOptions,
  LockEvent,
  LockOptions,
  OnceOptions,
  Outcome,
  Period,
  PermitOptions,
  WeightedPermitOptions,
} from "./types.js";
