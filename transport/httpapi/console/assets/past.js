// Who had a Redis lock before. The cluster keeps a history of native locks only; of Redis values the
// events tell, as far as the log goes back.

import { eventHolder } from './feed.js';

/**
 * Past owners, in the shape that /v1/locks/{name}/history has, each with its value.
 * @param {import('./feed.js').Event[]} events of one name, newest first
 */
export function pastValues(events) {
  const ofValues = events.filter((event) => event.mode === '');
  const began = new Map(ofValues.filter((event) => event.type === 'began')
    .map((event) => [event.token, event.at_ms]));
  return ofValues.filter((event) => event.type === 'ended').map((event) => ({
    ...event,
    value: eventHolder(event),
    waiter: '',
    ended_ms: event.at_ms,
    held_ms: event.at_ms - (began.get(event.token) ?? NaN),
  }));
}
