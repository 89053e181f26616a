// The cluster's own time, which stops during an outage. It measures durations, and must not be
// converted to a time of day.

let offset = -Infinity;
let heardAt = -Infinity;
const sampleLifetime = 5000;

/**
 * Learns from a response. Each is a little old, so the one that was least delayed counts, until it
 * is so old that the clock may have stopped since.
 * @param {number} nowMs
 */
export function heard(nowMs) {
  const at = performance.now();
  if (nowMs - at > offset || nowMs - at < offset - sampleLifetime ||
    at - heardAt > sampleLifetime) {
    [offset, heardAt] = [nowMs - at, at];
  }
}

/** The replicated instant now, in milliseconds; NaN before anything was heard. */
export const now = () => (offset === -Infinity ? NaN : performance.now() + offset);
