// Something that is looked at again and again, and drawn each second.

import { el, show } from './dom.js';
import { Freshness } from './freshness.js';
import { repeat } from './repeat.js';
import { sorted } from './table.js';

const pause = 2000;
const tick = 1000;

/**
 * @template T
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 * @param {() => Promise<T>} look
 * @param {(known: T) => (import('./dom.js').Child)[]} page
 */
export function watched(into, signal, look, page) {
  /** @type {T | undefined} */
  let known;
  const freshness = new Freshness();
  const draw = () => show(into, freshness.note(),
    ...(known ? page(known) : [!freshness.failed && el('p', { class: 'sum' }, 'Loading…')]));
  const again = async () => {
    try {
      known = await look();
      freshness.succeed();
    } catch (error) {
      freshness.fail(error);
    }
    if (!signal.aborted) {
      draw();
    }
  };
  repeat(pause, signal, again);
  repeat(tick, signal, draw);
  addEventListener(sorted, draw, { signal });
  return { again, draw };
}
