export {
  CoorddError,
  LockBusyError,
  LockerClosedError,
  LockLostError,
  MisconfiguredError,
  UnavailableError,
} from "./errors.js";
export { FakeLocker } from "./fake-locker.js";
export { Locker } from "./locker.js";
export type {
  Held,
  Holder,
  LockerOptions,
  LockEvent,
  LockOptions,
  OnceOptions,
  Outcome,
  PermitOptions,
  WeightedPermitOptions,
} from "./types.js";
