// The dialog in front of everything that an operator does.

import { explain, Refusal } from './api.js';
import { el, show } from './dom.js';
import { say } from './notices.js';

/** @typedef {{label: string, text: string, required?: boolean}} Choice */

/**
 * @typedef {object} Act
 * @property {string} title what is about to be done, and to what
 * @property {string} [warning] why the operator is asked again
 * @property {import('./dom.js').Child} [details] the clients that are affected
 * @property {string} text what that means for others
 * @property {string} button
 * @property {boolean} [reason] whether to ask for a reason, which is kept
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

/**
 * Asks for confirmation, runs the action, and reports its result. The dialog stays open after a
 * failure.
 * @param {Act} first
 * @returns {Promise<boolean>} whether it was done
 */
export function perform(first) {
  let act = first;
  let done = false;
  let uncertain = false; // an attempt may have taken effect
  const failure = el('p', { class: 'failure', role: 'alert' });
  const submit = el('button', { class: 'danger', type: 'submit' }, act.button);
  const cancel = el('button', { type: 'button' }, 'Cancel');
  const reason = el('input',
    { name: 'reason', required: true, maxlength: 200, autocomplete: 'off', autofocus: true });
  const dialog = /** @type {HTMLDialogElement} */ (
    el('dialog', { 'aria-labelledby': 'act-title' }));
  const draw = () => dialog.replaceChildren(el('form', { method: 'dialog' },
    el('h2', { id: 'act-title' }, act.title),
    act.warning && el('p', { class: 'failure', role: 'alert' }, act.warning),
    act.details, el('p', {}, act.text),
    act.reason && el('label', {}, 'Reason (recorded in the history)', reason),
    checkbox('now', act.now), checkbox('override', act.override),
    failure, el('div', { class: 'buttons' }, cancel, submit)));
  cancel.addEventListener('click', () => dialog.close());
  dialog.addEventListener('submit', async (event) => {
    event.preventDefault();
    const given = new FormData(/** @type {HTMLFormElement} */ (event.target));
    submit.toggleAttribute('disabled', true);
    show(failure);
    try {
      const result = await act.run({
        reason: String(given.get('reason') ?? ''), now: given.has('now'),
        override: given.has('override'),
      });
      if (typeof result === 'string') {
        say(result);
        done = true;
        dialog.close();
      } else {
        act = result;
        draw();
        show(failure, uncertain && 'An earlier attempt may have taken effect.');
        cancel.focus(); // a second Enter must not confirm a question that was not read
      }
    } catch (error) {
      uncertain ||= !(error instanceof Refusal && error.definite);
      show(failure, explain(error), uncertain
        ? ' The action may have taken effect. Check the current state before you retry.'
        : ' Nothing was changed.');
    }
    submit.toggleAttribute('disabled', false);
  });
  // The second click of a double click could likewise confirm the next question.
  submit.addEventListener('click', (event) => event.detail > 1 && event.preventDefault());
  draw();
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener('close', () => {
      dialog.remove();
      resolve(done);
    });
  });
}
