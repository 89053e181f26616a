// The frame of the page: which view is open, who looks at it, and what is wrong with the cluster.

import { closeDialogs, discardResults } from './act.js';
import { Cluster, hasOwnConsole } from './cluster.js';
import { signedInAs } from './credentials.js';
import { el, onAct, show } from './dom.js';
import { forgetFilters } from './filters.js';
import { plain } from './format.js';
import { clearNotices } from './notices.js';
import { signInPage, userOf } from './signin.js';
import { forgetOrders } from './table.js';
import { verdict } from './verdict.js';
import { events } from './views/events.js';
import { jobs } from './views/jobs.js';
import { locks } from './views/locks.js';
import { nodeLink, nodes } from './views/nodes.js';
import { overruns } from './views/overruns.js';
import { overview } from './views/overview.js';
import { pools } from './views/pools.js';
import { sessions } from './views/sessions.js';

/**
 * @typedef {object} View
 * @property {HTMLElement} element
 * @property {string} title
 * @property {(chosen: string) => void} go opens something in the view
 * @property {() => void} stop
 */

/** @type {Record<string, (cluster: Cluster, query: URLSearchParams) => View>} */
const views = { '': overview, locks, jobs, overruns, sessions, pools, nodes, events };

const cluster = new Cluster();
/** @type {{name: string, query: string, view: View} | null} */
let open = null;

/** @param {string} id */
function part(id) {
  const found = document.getElementById(id);
  if (!found) {
    throw new Error(`the page has no ${id}`);
  }
  return found;
}

const [main, banner, who] = [part('main'), part('banner'), part('who')];

/** Where the address points: #/view/chosen?query. */
function place() {
  const [where, query] = location.hash.replace(/^#\/?/, '').split('?');
  const [name, chosen = ''] = where.split('/');
  let decoded = '';
  try {
    decoded = decodeURIComponent(chosen);
  } catch {
    // An address that was cut off chooses nothing.
  }
  return {
    name: Object.hasOwn(views, name) ? name : '', chosen: decoded,
    query: new URLSearchParams(query),
  };
}

function clearAddress() {
  history.replaceState(null, '', '#/');
  document.title = 'coordd';
}

/**
 * Clears the address if another user has opened it. A page cannot delete entries of the browser's
 * history, so each says whose it is.
 */
function claimAddress() {
  const user = signedInAs();
  if ((history.state?.user ?? user) !== user) {
    clearAddress();
  }
  history.replaceState({ ...history.state, user }, '');
}

function navigate() {
  if (cluster.wantsUser) {
    return;
  }
  claimAddress();
  const { name, chosen, query } = place();
  if (open?.name !== name || query.size > 0 && String(query) !== open.query) {
    open?.view.stop();
    open = { name, query: String(query), view: views[name](cluster, query) };
    main.replaceChildren(open.view.element);
  }
  open.view.go(chosen);
  document.title = [chosen && plain(chosen), open.view.title, 'coordd'].filter(Boolean).join(' – ');
  for (const link of document.querySelectorAll('nav a')) {
    if (link.getAttribute('href') === `#/${name}`) {
      link.setAttribute('aria-current', 'page');
    } else {
      link.removeAttribute('aria-current');
    }
  }
}

function closeView() {
  closeDialogs();
  open?.view.stop();
  open = null;
}

/** Removes all that the next user of this tab could see of the previous one. */
function forgetUser() {
  discardResults();
  closeView();
  clearNotices();
  forgetFilters();
  forgetOrders();
  clearAddress();
}

function heed() {
  if (cluster.wantsUser) {
    if (!main.querySelector('.signin')) {
      closeView();
      main.replaceChildren(signInPage(cluster));
      main.querySelector('input')?.focus();
    }
  } else if (!open) {
    navigate();
  }
  part('cluster').textContent = plain(cluster.status?.cluster_name ?? '');
  show(who, ...userOf(cluster));
  show(banner, ...warning());
  main.classList.toggle('stale', cluster.freshness.failed && !cluster.wantsUser);
}

/** What is wrong with the cluster, above every view but the one that says it anyway. */
function warning() {
  const { failed } = cluster.freshness;
  if (cluster.wantsUser || !failed && (!cluster.status || open?.name === '')) {
    return [];
  }
  const { level, title, text } = verdict(cluster);
  if (level === 'good' || level === 'unknown') {
    return [];
  }
  const known = cluster.nodes.filter((node) => !node.self && hasOwnConsole(node, cluster.nodes));
  const others = known.some((node) => node.answers) ? known.filter((node) => node.answers) : known;
  return [el('p', { class: `banner ${level}` }, el('strong', {}, `${title}.`), ` ${text}`,
    failed && others.length > 0 && [' Open another node: ',
      ...others.flatMap((node, i) => [i > 0 && ', ', nodeLink(node, cluster.nodes)]), '.'])];
}

onAct(who, { leave: () => cluster.signOut() });
part('skip').addEventListener('click', () => main.focus());
// Unlike hashchange, this also follows a link to the current address, which resets its entry.
addEventListener('popstate', claimAddress);
addEventListener('hashchange', () => {
  closeDialogs();
  navigate();
  show(banner, ...warning());
});
cluster.addEventListener('signout', forgetUser);
cluster.addEventListener('replaced', closeView);
cluster.addEventListener('change', heed);
cluster.watch(new AbortController().signal);
