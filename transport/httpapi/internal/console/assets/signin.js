// Asks for a name and a password, if the cluster has users.

import { el, show } from './dom.js';
import { plain } from './format.js';
import { signedIn, signIn, signOut } from './credentials.js';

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
    signIn(String(given.get('name')), String(given.get('password')));
    button.toggleAttribute('disabled', true);
    await cluster.look();
    button.toggleAttribute('disabled', false);
    if (cluster.wantsUser) {
      signOut();
      show(failure, 'Wrong user name or password.');
    }
  });
  return form;
}

/**
 * Who is signed in, with the way out.
 * @param {import('./cluster.js').Cluster} cluster
 */
export function userOf(cluster) {
  if (!cluster.user?.password) {
    return [];
  }
  return [el('span', {}, plain(cluster.user.name), cluster.operator ? ' (operator)' : ''),
    signedIn() && el('button', { type: 'button', 'data-act': 'leave' }, 'Sign out')];
}
