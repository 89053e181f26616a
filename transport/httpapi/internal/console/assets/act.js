// The dialog in front of everything that an operator does.

import { explain, Refusal } from './api.js';
import { el, show } from './dom.js';
import { say } from './notices.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {{label: string, text: string, required?: boolean}} Choice */

/**
 * @typedef {object} Act
 * @property {string} title what is about to be done, and to what
 * @property {string} [warning] a risk, or why the operator is asked again
 * @property {Child | Child[]} [details] the clients and names that are affected
 * @property {string} text what that means for others
 * @property {string} button
 * @property {'history' | 'events' | 'node’s log'} [reason] asks for one, and says where it is kept
 * @property {Choice} [now] a choice of doing it at once
 * @property {Choice} [override] a choice of skipping a safety check
 * @property {(given: {reason: string, now: boolean, override: boolean}) => Promise<string | Act>}
 *   run returns a sentence about what was done, or another question that replaces this one
 */

/**
 * @param {string} name
 * @param {Choice} [choice]
 */
const checkbox = (name, choice) => choice && el('label', { class: 'choice' },
  el('input', { type: 'checkbox', name, required: choice.required }),
  el('span', {}, el('strong', {}, choice.label), ' ', choice.text));

/** Counts the users who have left, whose results the next one must not see. */
let departures = 0;

/** Keeps the results of the requests that are under way from being shown. */
export function discardResults() {
  departures++;
}

export function closeDialogs() {
  document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
}

/**
 * Asks for confirmation, runs the action, and reports its result. The dialog stays open after a
 * failure. A request cannot be cancelled, so if the dialog closes meanwhile, a notice has the
 * result.
 * @param {Act} first
 * @returns {Promise<void>} when the dialog has closed
 */
export function perform(first) {
  let act = first;
  let pending = false;
  let uncertain = false; // an attempt may have taken effect
  const user = departures;
  const notify = (/** @type {string} */ text) => user === departures && say(text);
  const failure = el('p', { class: 'failure', role: 'alert' });
  const progress = el('p', { role: 'status', hidden: true },
    'The request has been sent, and cannot be cancelled. Waiting for the result…');
  const submit = el('button', { class: 'danger', type: 'submit' }, act.button);
  const cancel = el('button', { type: 'button' }, 'Cancel');
  const reason = el('input', {
    name: 'reason', required: true, maxlength: 200, autocomplete: 'off', autofocus: true,
    pattern: '.*\\S.*', title: 'A reason needs more than spaces.',
  });
  const dialog = /** @type {HTMLDialogElement} */ (
    el('dialog', { 'aria-labelledby': 'act-title' }));
  const draw = () => dialog.replaceChildren(el('form', { method: 'dialog' },
    el('h2', { id: 'act-title' }, act.title),
    act.warning && el('p', { class: 'failure', role: 'alert' }, act.warning),
    act.details, el('p', {}, act.text),
    act.reason && el('label', {}, `Reason (recorded in the ${act.reason})`, reason),
    checkbox('now', act.now), checkbox('override', act.override),
    failure, progress, el('div', { class: 'buttons' }, cancel, submit)));
  const setPending = (/** @type {boolean} */ value) => {
    pending = value;
    progress.hidden = !value;
    [submit, cancel].forEach((button) => button.toggleAttribute('disabled', value));
  };
  const fail = (/** @type {string} */ text) =>
    (dialog.open ? show(failure, text) : notify(`${act.button}: ${text}`));
  cancel.addEventListener('click', () => dialog.close());
  dialog.addEventListener('cancel', (event) => pending && event.preventDefault());
  dialog.addEventListener('submit', async (event) => {
    event.preventDefault();
    const given = new FormData(/** @type {HTMLFormElement} */ (event.target));
    setPending(true);
    show(failure);
    try {
      const result = await act.run({
        reason: String(given.get('reason') ?? '').trim(), now: given.has('now'),
        override: given.has('override'),
      }).finally(() => setPending(false));
      const earlier = uncertain ? 'An earlier attempt may have taken effect.' : '';
      if (typeof result === 'string') {
        notify(result);
        dialog.close();
      } else if (dialog.open) {
        act = result;
        draw();
        fail(earlier);
        cancel.focus(); // a second Enter must not confirm a question that was not read
      } else {
        fail(`${result.warning} ${earlier}`);
      }
    } catch (error) {
      uncertain ||= !(error instanceof Refusal && error.definite);
      fail(explain(error) + (uncertain
        ? ' The action may have taken effect. Check the current state before you retry.'
        : ' Nothing was changed.'));
    }
  });
  // The second click of a double click could likewise confirm the next question.
  submit.addEventListener('click', (event) => event.detail > 1 && event.preventDefault());
  draw();
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener('close', () => {
      dialog.remove();
      if (pending) {
        notify(`${act.button}: The request has been sent, and may still take effect.`);
      }
      resolve();
    });
  });
}
