// node-redlock 4 with several servers, of which a majority must grant the lock.

export { open } from "./redlock_ioredis.mjs";

export const traits = ["voting"];
