// The dialog in front of everything that an operator does.

import { explain, Refusal } from './api.js';
import { el, show } from './dom.js';
import { say } from './notices.js';

/**
 * @typedef {object} Act
 * @property {string} title what is about to be done, and to what
 * @property {string} text what that means for others
 * @property {string} button
 * @property {boolean} [reason] whether to ask for a reason, which is kept
 * @property {{label: string, text: string}} [now] a choice of doing it at once
 * @property {(given: {reason: string, now: boolean}) => Promise<string>} run gives a sentence about
 *   what was done
 */

/** @param {unknown} error */
const undone = (error) => (error instanceof Refusal && error.code !== 'unknown_outcome'
  ? 'Nothing was changed.' : '');

/**
 * Asks, does it, and says what came of it. A failure is told in the dialog, which stays.
 * @param {Act} act
 * @returns {Promise<boolean>} whether it was done
 */
export function perform(act) {
  const failure = el('p', { class: 'failure', role: 'alert' });
  const submit = el('button', { class: 'danger', type: 'submit' }, act.button);
  const cancel = el('button', { type: 'button' }, 'Cancel');
  const form = el('form', { method: 'dialog' },
    el('h2', { id: 'act-title' }, act.title), el('p', {}, act.text),
    act.reason && el('label', {}, 'Reason (recorded in the history)',
      el('input', { name: 'reason', required: true, maxlength: 200, autocomplete: 'off' })),
    act.now && el('label', { class: 'choice' }, el('input', { type: 'checkbox', name: 'now' }),
      el('span', {}, el('strong', {}, act.now.label), ' ', act.now.text)),
    failure, el('div', { class: 'buttons' }, cancel, submit));
  const dialog = /** @type {HTMLDialogElement} */ (
    el('dialog', { 'aria-labelledby': 'act-title' }, form));
  document.body.append(dialog);
  return new Promise((resolve) => {
    let done = false;
    cancel.addEventListener('click', () => dialog.close());
    dialog.addEventListener('close', () => {
      dialog.remove();
      resolve(done);
    });
    form.addEventListener('submit', async (event) => {
      event.preventDefault();
      const given = new FormData(/** @type {HTMLFormElement} */ (form));
      submit.toggleAttribute('disabled', true);
      show(failure);
      try {
        say(await act.run({
          reason: String(given.get('reason') ?? ''), now: given.has('now'),
        }));
        done = true;
        dialog.close();
      } catch (error) {
        show(failure, `${explain(error)} ${undone(error)}`);
      }
      submit.toggleAttribute('disabled', false);
    });
    dialog.showModal();
  });
}
