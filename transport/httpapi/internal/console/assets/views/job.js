// One job: its last success, failure and skip, and its recent runs.

import { get, path, post } from '../api.js';
import { perform } from '../act.js';
import { heard } from '../clock.js';
import { el, onAct } from '../dom.js';
import { literal } from '../filters.js';
import {
  count, counted, duration, nameText, plain, preciseDuration, shortName,
} from '../format.js';
import { historySections, timeText } from '../history.js';
import { lockPath } from '../holders.js';
import {
  failuresText, jobState, outcomeOf, readJob, recordsFailures, stateLabel, tickText,
} from '../jobs.js';
import { ambiguityNote } from '../names.js';
import { facts, note, section } from '../table.js';
import { watched } from '../watched.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Job} Job */
/** @typedef {import('../types.js').Run} Run */

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 */
export function job(cluster, name, into, signal) {
  const load = async () => {
    const [info, history] = await Promise.all([
      readJob(name, signal), get(path`locks/${name}/history`, {}, signal),
    ]);
    heard(history);
    return { info, history };
  };
  const seen = watched(into, signal, load, ({ info, history }) => [
    el('h2', { class: 'name' }, nameText(name)),
    el('p', { class: 'lead' }, info ? summary(info) : absence(cluster)),
    ambiguityNote(name),
    ...(info ? [...status(info), buttons(cluster, info), ...historySections(history, [])] : []),
  ]);
  onAct(into, {
    remove: async () => {
      await remove(name);
      seen.again();
    },
  });
}

/** @param {Cluster} cluster */
const absence = (cluster) => (recordsFailures(cluster)
  ? 'There is no such job. It may have been removed.'
  : 'No success is recorded. Failures are not recorded until the upgrade is finalized.');

/** @param {Job} info */
function summary(info) {
  const state = jobState(info);
  if (info.failures === undefined) {
    return 'Failures are not recorded until the upgrade is finalized.';
  }
  return el('span', {}, stateLabel(state), info.failures > 0 && `: ${failuresText(info)}`, '.',
    !info.last_success_unix_ms && ' No success is recorded.');
}

/** @type {Record<string, string>} */
const failureCauses = {
  failed: 'Its client released the lock without a mark. The error is in that client’s log.',
  lost: 'Its lock expired, as after a crash, or an operator took it away.',
};

/** @type {Record<string, string>} */
const skipReasons = {
  already_done: 'The run was already done',
  running_elsewhere: 'Another client held the lock',
  no_room: 'The cluster had no room for the mark',
};

/** @param {Job} info */
function status(info) {
  const { running, last_failure: failure, last_skip: skip, last_success_unix_ms: at } = info;
  // Before the upgrade is finalized, only the time and the tick of a success are known.
  const success = info.last_success ?? (at > 0 && { ...info, at_unix_ms: at });
  return [
    running && section('h3', 'Current run', facts(runFacts(running, 'Began', 'Running for')),
      running.outcome === 'succeeded' && note('It is marked as done, and still holds the lock.')),
    failure && section('h3', 'Last failure',
      facts([['Outcome', outcomeOf(failure.outcome).text], ...runFacts(failure)]),
      note(failureCauses[failure.outcome])),
    success && section('h3', 'Last success', facts(runFacts(success))),
    skip && section('h3', 'Last skipped call', facts([['Time', timeText(skip.at_unix_ms)],
      ['Reason', skipReasons[skip.reason] ?? plain(skip.reason)]])),
    // The node does not count the mark of a period.
    (!info.period_ms || info.marks > 0 || !!info.reservations) &&
      section('h3', 'Marks', facts([['Stored', count(info.marks)], ['Room reserved for',
        !!info.reservations && counted(info.reservations, 'lost run')]])),
  ];
}

/**
 * @param {Partial<Run> & {at_unix_ms: number}} run
 * @returns {[string, import('../dom.js').Child][]}
 */
const runFacts = (run, time = 'Ended', length = 'Duration') => [
  [time, timeText(run.at_unix_ms)], ['Tick', !!run.tick && tickText(run)],
  ['Period', !!run.period_ms && duration(run.period_ms)],
  [length, !!run.duration_ms && preciseDuration(run.duration_ms)],
  ['Client', plain(run.client ?? '')],
];

/**
 * @param {Cluster} cluster
 * @param {Job} info
 */
const buttons = (cluster, info) => el('p', { 'data-key': 'remove' },
  el('a', { href: lockPath(info.name) }, 'Show its lock'), '\u2003',
  info.failures !== undefined && [el('button',
    { type: 'button', class: 'danger', 'data-act': 'remove', disabled: !cluster.operator },
    'Remove job…'), !cluster.operator && el('small', {}, ' Only operators can do this.')]);

/** @param {string} name */
const remove = (name) => perform({
  title: `Remove the job ${shortName(name)}?`,
  details: ambiguityNote(name),
  text: 'The cluster forgets its failures, which ends the warnings about them. Its marks stay, ' +
    'so no run is repeated. The job appears again with its next run.',
  reason: 'node’s log',
  button: 'Remove job',
  run: async ({ reason }) => {
    const request = { match: literal(name), reason, status: true };
    let { cursor } = await post('v1/jobs/forget', request);
    while (cursor !== '') {
      ({ cursor } = await post('v1/jobs/forget', { ...request, cursor }));
    }
    const left = await readJob(name).catch(() => undefined);
    return `Removed the job ${shortName(name)}.` +
      (left?.marks || left?.reservations || left?.period_ms
        ? ' It stays listed until its marks expire.' : '');
  },
});
