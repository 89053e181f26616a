// ioredis, which gets the master's address from a Sentinel.

import { Redis } from "ioredis";
import { locksOver } from "./idiom_backoff.mjs";

export { traits } from "./idiom_backoff.mjs";

export async function open(host, port) {
  const redis = new Redis({ sentinels: [{ host, port }], name: "mymaster" });
  redis.on("error", () => {});
  return locksOver(redis);
}
