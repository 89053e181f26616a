// How the console names and links nodes that advertise one address to Redis clients.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  addressOf, hasOwnConsole,
} from '../../transport/httpapi/internal/console/assets/cluster.js';

/**
 * @param {string} name the address that all nodes advertise, or '' if each has its own
 * @param {number} [voters]
 * @returns {any[]}
 */
const nodes = (name, voters) => ['a', 'b'].map((id) => ({
  node_id: id, redis_address: name || `${id}:7379`, peer_address: `${id}:7580`,
  http_address: `${id}:7480`, wanted_voters: voters,
}));

test('nodes that share an address are shown with their peer addresses', () => {
  const own = nodes('');
  const shared = nodes('locks:7379');
  assert.equal(addressOf(own[1], own), 'b:7379');
  assert.equal(addressOf(shared[1], shared), 'b:7580');
});

test('only identical instances with TLS lack a link to their own console', () => {
  /** @type {[string, any[], boolean][]} */
  const cases = [
    ['https:', nodes('locks:7379', 3), false],
    ['http:', nodes('locks:7379', 3), true],
    ['https:', nodes('locks:7379'), true],
    ['https:', nodes('', 3), true],
  ];
  for (const [protocol, all, linked] of cases) {
    Object.assign(globalThis, { location: { protocol } });
    assert.equal(hasOwnConsole(all[1], all), linked, `${protocol} ${JSON.stringify(all)}`);
  }
});
