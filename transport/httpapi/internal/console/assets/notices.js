// Short sentences about what was done, which go by themselves.

import { el } from './dom.js';

const shown = 8000;

/** @param {string} text */
export function say(text) {
  const notice = el('p', { class: 'notice' }, text);
  document.getElementById('notices')?.append(notice);
  setTimeout(() => notice.remove(), shown);
}

export const clearNotices = () => document.getElementById('notices')?.replaceChildren();
