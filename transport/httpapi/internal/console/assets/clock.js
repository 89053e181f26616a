// The cluster's own time, which stops during an outage and so measures what remains of a TTL, and
// its Unix time, which measures how long ago something happened.

let offset = -Infinity;
let heardAt = -Infinity;
let unixOffset = 0; // Unix time minus the cluster's own time
const sampleLifetime = 5000;

/**
 * Learns from a response. Each is a little old, so the one that was least delayed counts, until it
 * is so old that the clock may have stopped since.
 * @param {{now_ms: number, now_unix_ms?: number}} response
 */
export function heard({ now_ms: nowMs, now_unix_ms: unixMs }) {
  const at = performance.now();
  const known = unixOffset;
  unixOffset = unixMs ? unixMs - nowMs : known;
  if (unixOffset !== known || nowMs - at > offset || nowMs - at < offset - sampleLifetime ||
    at - heardAt > sampleLifetime) {
    [offset, heardAt] = [nowMs - at, at];
  }
}

/** The replicated instant now, in milliseconds; NaN before anything was heard. */
export const now = () => (offset === -Infinity ? NaN : performance.now() + offset);

/** The cluster's Unix time now, in milliseconds. */
export const unixNow = () => now() + unixOffset;

/**
 * The Unix time at which something began. If the node does not know it, outages are left out.
 * @param {{since_ms: number, since_unix_ms?: number}} row
 */
export const began = (row) => row.since_unix_ms || row.since_ms + unixOffset;
