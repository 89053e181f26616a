// Repeats a task while the page is visible.

/**
 * Runs a function at once, and again a while after it has ended, until the signal. Nothing runs
 * while the page is hidden.
 * @param {number} pause in milliseconds
 * @param {AbortSignal} signal
 * @param {() => Promise<void> | void} run must not fail
 */
export async function repeat(pause, signal, run) {
  while (!signal.aborted) {
    await run();
    await sleep(pause, signal);
    while (document.hidden && !signal.aborted) {
      await new Promise((resolve) => {
        document.addEventListener('visibilitychange', resolve, { once: true });
      });
    }
  }
}

const maxCostlyPause = 15_000;

/**
 * Like repeat, but pauses longer after a slow run. An open console then keeps a node with millions
 * of keys busy for only a small part of the time.
 * @param {number} pause the minimum, in milliseconds
 * @param {AbortSignal} signal
 * @param {() => Promise<void>} run must not fail
 */
export function repeatCostly(pause, signal, run) {
  return repeat(pause, signal, async () => {
    const began = performance.now();
    await run();
    await sleep(Math.min(5 * (performance.now() - began), maxCostlyPause) - pause, signal);
  });
}

/**
 * @param {number} ms
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
function sleep(ms, signal) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}
