// Whom the page acts for. The password stays in this module, and is gone when the page is left.

/** @type {string | null} */
let header = null;

/**
 * @param {string} name
 * @param {string} password
 */
export function signIn(name, password) {
  const bytes = new TextEncoder().encode(`${name}:${password}`);
  header = `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

export function signOut() {
  header = null;
}

export const signedIn = () => header !== null;

/** @param {Headers} headers */
export function authorize(headers) {
  if (header !== null) {
    headers.set('Authorization', header);
  }
}
