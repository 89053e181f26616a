// Elements out of texts. A text is never read as HTML, whatever it holds: the page's policy forbids
// that too.

/** @typedef {Node | string | number | null | undefined | false} Child */

/**
 * Makes an element. Attributes that are null or false are left out. Listeners are not attributes:
 * pages are drawn anew all the time, so one listener at the top looks for data-act (see onAct).
 * @param {string} tag
 * @param {Record<string, string | number | boolean | null | undefined>} [attributes]
 * @param {...(Child | Child[])} children
 * @returns {HTMLElement}
 */
export function el(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/**
 * Makes an element of a drawing.
 * @param {string} tag
 * @param {Record<string, string | number | boolean | null | undefined>} [attributes]
 * @param {...(Child | Child[])} children
 * @returns {SVGElement}
 */
export function svg(tag, attributes = {}, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Record<string, string | number | boolean | null | undefined>} attributes
 * @param {(Child | Child[])[]} children
 * @returns {E}
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== null && value !== undefined && value !== false) {
      element.setAttribute(name, value === true ? '' : String(value));
    }
  }
  element.append(...nodesOf(children));
  return element;
}

/**
 * @param {(Child | Child[])[]} children
 * @returns {Node[]}
 */
function nodesOf(children) {
  /** @type {Node[]} */
  const nodes = [];
  for (const child of children.flat()) {
    if (child instanceof Node) {
      nodes.push(child);
    } else if (child !== null && child !== undefined && child !== false) {
      nodes.push(document.createTextNode(String(child)));
    }
  }
  return nodes;
}

/**
 * Makes the children of an element like those given, and changes only what differs: focus, selected
 * text and what is being typed stay. An element with data-keep is left alone once it is there.
 * @param {Element} parent
 * @param {...(Child | Child[])} children
 */
export function show(parent, ...children) {
  adopt(parent, nodesOf(children));
}

/**
 * @param {Element} parent
 * @param {Node[]} wanted
 */
function adopt(parent, wanted) {
  const present = [...parent.childNodes];
  wanted.forEach((next, i) => {
    const now = present[i];
    if (!now) {
      parent.append(next);
    } else if (!alike(now, next)) {
      parent.replaceChild(next, now);
    } else if (now instanceof Element && next instanceof Element) {
      update(now, next);
    } else if (now.nodeValue !== next.nodeValue) {
      now.nodeValue = next.nodeValue;
    }
  });
  present.slice(wanted.length).forEach((node) => parent.removeChild(node));
}

/**
 * @param {Node} now
 * @param {Node} next
 */
function alike(now, next) {
  /** @param {Node} node */
  const key = (node) => (node instanceof Element ? node.getAttribute('data-key') : null);
  return now.nodeName === next.nodeName && key(now) === key(next);
}

/**
 * @param {Element} now
 * @param {Element} next
 */
function update(now, next) {
  if (now.hasAttribute('data-keep')) {
    return;
  }
  for (const { name } of [...now.attributes]) {
    if (!next.hasAttribute(name)) {
      now.removeAttribute(name);
    }
  }
  for (const { name, value } of next.attributes) {
    if (now.getAttribute(name) !== value) {
      now.setAttribute(name, value);
    }
  }
  adopt(now, [...next.childNodes]);
}

/**
 * Calls the function that has the name in data-act when its element is clicked.
 * @param {Element} root
 * @param {Record<string, (data: DOMStringMap, element: HTMLElement) => void>} acts
 */
export function onAct(root, acts) {
  root.addEventListener('click', (event) => {
    const element = event.target instanceof Element && event.target.closest('[data-act]');
    if (element instanceof HTMLElement) {
      acts[element.dataset.act ?? '']?.(element.dataset, element);
    }
  });
}
