// Requests to the node that served the page.

import { authorize, basic } from './credentials.js';
import { sentence } from './format.js';

/** A node that was asked and refused, with a sentence for people. */
export class Refusal extends Error {
  /**
   * @param {number} status
   * @param {{code?: string, message?: string, title?: string, details?: any,
   *   definite?: boolean}} problem
   */
  constructor(status, problem) {
    super(problem.message || problem.title || `the response has the status ${status}`);
    this.status = status;
    this.code = problem.code ?? '';
    // A proxy's error has no such field, and its request may have reached the node.
    this.definite = problem.definite === true;
    this.details = problem.details ?? {};
  }
}

/** A node that did not answer, so the outcome of the request is unknown. */
export class Silence extends Error {}

/** @param {unknown} error */
export const isForbidden = (error) => error instanceof Refusal && error.code === 'no_permission';

/** @param {unknown} error */
export const isUnauthorized = (error) => error instanceof Refusal && error.status === 401;

/**
 * A path below /v1 in which each value is one segment.
 * @param {TemplateStringsArray} texts
 * @param {...string} values
 */
export function path(texts, ...values) {
  return values.reduce((all, value, i) => {
    if (value === '.' || value === '..') {
      throw new Refusal(400, {
        definite: true,
        message: 'Browsers cannot request a name that consists only of dots. ' +
          `Run: coordd lock-info ${value}`,
      });
    }
    return all + encodeURIComponent(value) + texts[i + 1];
  }, `v1/${texts[0]}`);
}

const defaultTimeout = 15_000;

/**
 * @param {string} method
 * @param {string} where relative to the page
 * @param {{query?: Record<string, string | number | boolean>, body?: object, signal?: AbortSignal,
 *   timeout?: number, authorization?: string}} [options]
 * @returns {Promise<any>} the answer's JSON, or null without any
 */
async function ask(method, where, options = {}) {
  const url = new URL(where, document.baseURI.replace(/[?#].*/, ''));
  for (const [name, value] of Object.entries(options.query ?? {})) {
    url.searchParams.set(name, String(value));
  }
  const headers = new Headers({ 'X-Requested-With': 'XMLHttpRequest' });
  authorize(headers);
  if (options.authorization) {
    headers.set('Authorization', options.authorization);
  }
  if (options.body) {
    headers.set('Content-Type', 'application/json');
  }
  const signals = [AbortSignal.timeout(options.timeout ?? defaultTimeout)];
  if (options.signal) {
    signals.push(options.signal);
  }
  let answer;
  let text;
  try {
    answer = await fetch(url, {
      method, headers, signal: AbortSignal.any(signals), cache: 'no-store', redirect: 'error',
      body: options.body && JSON.stringify(options.body),
    });
    text = await answer.text();
  } catch (error) {
    options.signal?.throwIfAborted();
    throw new Silence('The node did not respond.', { cause: error });
  }
  const json = parseObject(text);
  if (answer.ok && answer.status !== 204 && !json) {
    throw new Silence('The response did not come from a coordd node.');
  }
  if (!answer.ok) {
    const isPage = answer.headers.get('Content-Type')?.startsWith('text/html');
    throw new Refusal(answer.status, json ?? { message: isPage ? '' : text.trim() });
  }
  return json;
}

/** @param {string} text */
function parseObject(text) {
  try {
    return text.startsWith('{') ? JSON.parse(text) : null;
  } catch {
    return null;
  }
}

/**
 * Fails unless the node accepts a password. A user without the permission for this request has
 * been authenticated too.
 * @param {string} name
 * @param {string} password
 */
export const checkPassword = (name, password) =>
  ask('GET', 'v1/user', { authorization: basic(name, password) })
    .catch((error) => (isForbidden(error) ? null : Promise.reject(error)));

/**
 * @param {string} where
 * @param {Record<string, string | number | boolean>} [query]
 * @param {AbortSignal} [signal]
 * @param {number} [longest] how long to wait for the answer, in milliseconds
 */
export const get = (where, query, signal, longest) =>
  ask('GET', where, { query, signal, timeout: longest });

/**
 * @param {string} where
 * @param {object} body
 */
export const post = (where, body) => ask('POST', where, { body, timeout: 40_000 });

/**
 * Says what went wrong, and what it means.
 * @param {unknown} error
 */
export function explain(error) {
  if (isForbidden(error)) {
    return 'Your user does not have permission for this.';
  }
  if (error instanceof Refusal && error.code === 'no_leader') {
    return 'Unavailable while the cluster has no leader.';
  }
  if (error instanceof Refusal && error.code === 'unknown_outcome') {
    return 'The outcome is unknown.';
  }
  return error instanceof Error ? sentence(error.message) : String(error);
}
