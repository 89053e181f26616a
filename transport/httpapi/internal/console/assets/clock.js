// The cluster's own time. Instants in answers count by their distance to it.

let offset = -Infinity;
const lost = 5000; // an answer that is so late comes from another cluster

/**
 * Learns from an answer, which is always a little old.
 * @param {number} nowMs
 * @param {boolean} [exact] whether the leader's clock said it, and not the last entry of a log
 */
export function heard(nowMs, exact = true) {
  const seen = nowMs - performance.now();
  offset = exact && seen < offset - lost ? seen : Math.max(offset, seen);
}

/** The replicated instant now, in milliseconds; NaN before anything was heard. */
export const now = () => (offset === -Infinity ? NaN : performance.now() + offset);

/**
 * The time of day of a replicated instant.
 * @param {number} instant
 */
export const wallTime = (instant) => new Date(Date.now() - (now() - instant || 0));
