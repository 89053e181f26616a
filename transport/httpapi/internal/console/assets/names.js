// Names that stay distinguishable when their column is too narrow for them.

import { el } from './dom.js';
import { plain } from './format.js';

const context = 4; // characters of the same word that stay visible on each side of a difference
const shortestGap = 4; // an ellipsis in place of fewer characters saves no room

/** @param {string | undefined} character */
const isInWord = (character) => /[\p{L}\p{M}\p{N}]/u.test(character ?? '');

/**
 * Marks the characters around each place at which a name first differs from another.
 * @param {string[]} characters
 * @param {string[]} others
 */
function markDifferences(characters, others) {
  const marked = characters.map(() => false);
  for (const other of others) {
    let at = 0;
    for (const character of other) {
      if (character !== characters[at]) {
        break;
      }
      at++;
    }
    at = Math.min(at, characters.length - 1);
    let [from, to] = [at, at + 1];
    while (at - from < context && isInWord(characters[from - 1])) {
      from--;
    }
    while (to - at <= context && isInWord(characters[to])) {
      to++;
    }
    marked.fill(true, from, to);
  }
  return marked;
}

/**
 * Returns a link whose text is shortened only in the parts that do not set it apart.
 * @param {string} href
 * @param {string} name
 * @param {string[]} names all names that are shown together
 */
export function nameLink(href, name, names) {
  const text = plain(name);
  const characters = [...text];
  const marked = markDifferences(characters, names.filter((other) => other !== name).map(plain));
  const parts = [];
  for (let from = 0, to = 1; to <= characters.length; to++) {
    if (marked[to] !== marked[from]) {
      parts.push(el('div', { class: !marked[from] && to - from >= shortestGap && 'gap' },
        characters.slice(from, to).join('')));
      from = to;
    }
  }
  // Without the label, screen readers would read each part as a word.
  return el('a', { href, class: 'name parts', title: text, 'aria-label': text }, parts);
}
