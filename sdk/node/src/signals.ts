const listeners = new WeakMap<AbortSignal, Set<(reason: unknown) => void>>();

/**
 * Calls `listener` when `signal` aborts, or at once if it has, and returns a function that removes
 * it. A signal gets one event listener, because adding and removing thousands takes seconds.
 */
export function onAbort(signal: AbortSignal | undefined, listener: (reason: unknown) => void) {
  if (signal?.aborted) listener(signal.reason);
  if (!signal || signal.aborted) return () => false;
  const all = listeners.getOrInsertComputed(signal, () => {
    signal.addEventListener("abort", () => all.forEach((each) => each(signal.reason)));
    return new Set();
  });
  all.add(listener);
  return () => all.delete(listener);
}

/** Makes each look at `signal` call `update` first, so that the answer does not await a timer. */
export function updateOnRead(signal: AbortSignal, update: () => unknown): void {
  let isUpdating = false;
  const read = (name: string): unknown => {
    // The update may abort the signal, and Deno's abort reads it.
    if (!isUpdating) {
      isUpdating = true;
      try {
        update();
      } finally {
        isUpdating = false;
      }
    }
    return Reflect.get(AbortSignal.prototype, name, signal);
  };
  const throwIfAborted = () => {
    if (signal.aborted) throw signal.reason;
  };
  Object.defineProperties(signal, {
    aborted: { get: () => read("aborted") },
    reason: { get: () => read("reason") },
    throwIfAborted: { value: throwIfAborted },
  });
}
