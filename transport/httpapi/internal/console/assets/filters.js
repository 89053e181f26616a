// The filters of the pages. A text matches any part of a name in any letter case, and * and ? are
// wildcards.

const maxLiteralLength = 256; // characters, which fit into a URL even if all are escaped
const encoder = new TextEncoder();

/** @param {string} text */
const size = (text) => encoder.encode(text).length;

/** @param {string} character */
const escape = (character) => character.replace(/[[\]\\]/, '\\$&');

/**
 * Returns the glob pattern that matches only this name.
 * @param {string} name
 */
export const literal = (name) => name.replace(/[*?[\\]/g, '\\$&');

/**
 * Nodes match bytes, so a letter of two bytes needs the class of its forms twice.
 * @param {string} character
 */
function inAnyCase(character) {
  const upper = character.toUpperCase();
  const forms = new Set([character, upper, upper.toLowerCase(), character.toLowerCase(),
    ...(upper === 'Σ' ? ['ς'] : [])]
    .filter((form) => [...form].length === 1 && size(form) === size(character)));
  return forms.size === 1 ? escape(character) : `[${[...forms].join('')}]`.repeat(size(character));
}

/**
 * Returns the glob pattern of a filter. The end of a text that would exceed the node's limit is
 * matched as it was typed, or left out.
 * @param {string} text
 * @param {number} maxBytes the limit of the request that gets the pattern
 */
export function pattern(text, maxBytes) {
  let room = maxBytes - 2;
  const characters = [...text].filter((character) => (room -= size(escape(character))) >= 0);
  return `*${characters.map((character) => {
    const [typed, folded] = [escape(character), inAnyCase(character)];
    room -= size(folded) - size(typed);
    return room >= 0 ? folded : typed;
  }).join('')}*`;
}

/**
 * Returns a text that every name which passes a filter contains, in some letter case.
 * @param {string} text
 */
export function literalPart(text) {
  const longest = text.split(/[*?]/).reduce((a, b) => (b.length > a.length ? b : a));
  return [...longest].slice(0, maxLiteralLength).join('');
}

/**
 * Returns a function that applies a filter in the browser.
 * @param {string} text
 * @returns {(name: string) => boolean}
 */
export function matcher(text) {
  // One expression with several stars could take exponential time.
  const parts = text.split('*').map((part) =>
    new RegExp(part.replace(/[\\^$.+()[\]{}|]/g, '\\$&').replaceAll('?', '.'), 'gisu'));
  return (name) => {
    let from = 0;
    return parts.every((part) => {
      part.lastIndex = from;
      const found = part.test(name);
      from = part.lastIndex;
      return found;
    });
  };
}

/**
 * The browser's history outlives a user's sign-in, so its entries have only keys of this map.
 * @type {Map<number, {value: string, checked: boolean}[]>}
 */
const saved = new Map();

/**
 * Gives the controls the values that they had in the current entry of the browser's history, and
 * saves their changes. Call the result after a navigation within the same page.
 * @param {HTMLElement} filters
 */
export function restoreFilters(filters) {
  const controls = /** @type {HTMLInputElement[]} */ (
    [...filters.querySelectorAll('input, select')]);
  saved.get(history.state?.filters)?.forEach((values, i) => Object.assign(controls[i], values));
  const key = Math.random();
  const save = () => {
    saved.set(key, controls.map(({ value, checked }) => ({ value, checked })));
    if (history.state?.filters !== key) {
      history.replaceState({ ...history.state, filters: key }, '');
    }
  };
  filters.addEventListener('input', save);
  return save;
}

export const forgetFilters = () => saved.clear();
