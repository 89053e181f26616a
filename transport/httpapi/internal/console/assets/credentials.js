// Whom the page acts for. The password stays in this module, and is gone when the page is left.

/** @type {{name: string, header: string} | null} */
let current = null;

/**
 * Returns the value of the header Authorization.
 * @param {string} name
 * @param {string} password
 */
export function basic(name, password) {
  const bytes = new TextEncoder().encode(`${name}:${password}`);
  return `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

/**
 * @param {string} name
 * @param {string} password
 */
export function signIn(name, password) {
  current = { name, header: basic(name, password) };
}

export function signOut() {
  current = null;
}

/** The name of the user who has signed in, if any. */
export const signedInAs = () => current?.name;

/** @param {Headers} headers */
export function authorize(headers) {
  if (current !== null) {
    headers.set('Authorization', current.header);
  }
}
