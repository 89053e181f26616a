// Names that stay distinguishable when their column is too narrow for them.

import { el } from './dom.js';
import { nameText } from './format.js';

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
 * The columns that a character takes in a monospace font.
 * @param {string} character
 */
const widthOf = (character) => (/\p{M}/u.test(character) ? 0 : character < '\u2e80' ? 1 : 2);

/** @param {string[]} characters */
const totalWidth = (characters) => characters.reduce((sum, one) => sum + widthOf(one), 0);

/**
 * Returns the ranges of characters to hide. They are the ends of the longest unmarked parts.
 * @param {string[]} characters
 * @param {boolean[]} marked
 * @param {number} excess the width to save
 */
function chooseGaps(characters, marked, excess) {
  const parts = [];
  for (let from = 0, to = 1; to <= characters.length; to++) {
    if (marked[to] !== marked[from]) {
      if (!marked[from] && to - from >= shortestGap) {
        parts.push({ from, to });
      }
      from = to;
    }
  }
  const gaps = [];
  for (const { from, to } of parts.sort((a, b) => (b.to - b.from) - (a.to - a.from))) {
    if (excess > 0) {
      let start = to;
      for (excess++; excess > 0 && start > from;) { // the ellipsis takes one column
        excess -= widthOf(characters[--start]);
      }
      gaps.push({ from: start, to });
    }
  }
  return gaps.sort((a, b) => a.from - b.from);
}

/**
 * JSON has U+FFFD in place of invalid bytes, so a name with that character may stand for another.
 * @param {string} name
 */
export const isAmbiguous = (name) => name.includes('\ufffd');

/**
 * Says which name a page or an action concerns, if that is ambiguous.
 * @param {string} name
 */
export const ambiguityNote = (name) => (!isAmbiguous(name) ? '' : el('p', { class: 'failure' },
  'This concerns only the name that contains the character \ufffd itself. Lists also show that ' +
  'character for invalid bytes, but the console cannot open a name that is not valid UTF-8. ' +
  'For such a name, use the command coordd, whose lists show these bytes as \\x escapes.'));

const canvas = document.createElement('canvas').getContext('2d');

/**
 * Returns how many characters of a name fit into a cell.
 * @param {Element} cell
 */
export function roomIn(cell) {
  if (!canvas || !cell.firstElementChild || cell.clientWidth === 0) {
    return Infinity;
  }
  const { fontSize, fontFamily } = getComputedStyle(cell.firstElementChild);
  canvas.font = `${fontSize} ${fontFamily}`;
  return Math.floor(cell.clientWidth / canvas.measureText('0').width) - 1;
}

/**
 * Returns a link whose text is shortened only in the parts that do not set it apart. The hidden
 * parts stay in the same line of text, so that the whole name keeps its direction, and can be
 * copied and searched.
 * @param {string} href
 * @param {string} name
 * @param {string[]} names all names that are shown together
 * @param {number} room the number of characters that fit
 */
export function nameLink(href, name, names, room) {
  const text = nameText(name);
  if (name === '') {
    return el('em', { title: 'The console cannot open this key. Use coordd cli.' }, text);
  }
  const characters = [...text];
  const excess = totalWidth(characters) - room;
  const gaps = excess <= 0 ? [] : chooseGaps(characters,
    markDifferences(characters, names.filter((other) => other !== name).map(nameText)), excess);
  /** @type {(from?: number, to?: number) => string} */
  const slice = (from, to) => characters.slice(from, to).join('');
  return el('a', { href, class: 'name shortened', title: text, 'aria-label': text },
    gaps.flatMap(({ from, to }, i) =>
      [slice(gaps[i - 1]?.to, from), el('span', { class: 'gap' }, slice(from, to))]),
    slice(gaps.at(-1)?.to));
}
