// Asks for a name and a password, if the cluster has users.

import { checkPassword, explain, isUnauthorized } from './api.js';
import { el, show } from './dom.js';
import { plain } from './format.js';
import { signedInAs } from './credentials.js';

/**
 * @param {import('./cluster.js').Cluster} cluster
 */
export function signInPage(cluster) {
  const failure = el('p', { class: 'failure', role: 'alert' });
  const button = el('button', { type: 'submit', class: 'main' }, 'Sign in');
  const form = /** @type {HTMLFormElement} */ (el('form', { class: 'signin' },
    el('h1', {}, 'Sign in'),
    el('p', {}, 'Sign in as a coordd user. The password is not stored, so you must enter it ' +
      'again after a reload.'),
    el('label', {}, 'User name', el('input',
      { name: 'name', autocomplete: 'username', required: true, autocapitalize: 'none' })),
    el('label', {}, 'Password', el('input',
      { name: 'password', type: 'password', autocomplete: 'current-password', required: true })),
    failure, button));
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    const given = new FormData(form);
    const [name, password] = [String(given.get('name')), String(given.get('password'))];
    button.toggleAttribute('disabled', true);
    show(failure);
    try {
      await checkPassword(name, password);
      cluster.signIn(name, password);
    } catch (error) {
      show(failure, isUnauthorized(error) ? 'Wrong user name or password.'
        : `The password may be wrong, or the node cannot check it now. ${explain(error)}`);
    }
    button.toggleAttribute('disabled', false);
  });
  return form;
}

/**
 * Who is signed in, with the way out.
 * @param {import('./cluster.js').Cluster} cluster
 */
export function userOf(cluster) {
  const name = cluster.user?.password ? cluster.user.name : signedInAs();
  if (name === undefined) {
    return [];
  }
  return [el('span', {}, plain(name), cluster.user?.operator && ' (operator)'),
    signedInAs() !== undefined &&
      el('button', { type: 'button', 'data-act': 'leave' }, 'Sign out')];
}
