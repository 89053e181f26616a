import { MisconfiguredError } from "./errors.js";

export interface Address {
  host: string;
  port: number;
}

// The class URL would accept and rewrite much that the Go client refuses.
const URL_FORM =
  /^(\w+):\/\/(?:([\w.:~!$&'()*+;=%@-]*)@)?(\[.+\]|[^:/?#@]+)(?::(\d*))?(\/[^?#]*)?(\?[^#]*)?#?$/;
const ADDRESS_FORM = /^(?:\[([^\s="'[\]]+)\]|([^\s="':[\]]*)):(\d+)$/;
const ADVICE = "; percent-encode special characters in the password";
const BAD_URL = `credentials need a URL of the form redis://USER:PASSWORD@HOST:PORT${ADVICE}`;

/** Parses addresses and Redis URLs. Errors never quote the list, which may contain a password. */
export function parseEndpoints(list: string) {
  const parts = list
    .split(",")
    .map((part) => part.trim())
    .filter(Boolean);
  if (parts.length === 0) fail("there is no address; give one such as redis://127.0.0.1:7379");
  const urls = parts.map((part) => (/:\/\/|@/.test(part) ? parseUrl(part) : undefined));
  const logins = urls.flatMap((url) => (url?.login ? [url.login] : []));
  const queries = urls.flatMap((url) => (url?.query.size ? [url.query] : []));
  if (new Set(logins.map((login) => JSON.stringify(login))).size > 1) {
    fail("all URLs must have the same user and password");
  }
  if (new Set(queries.map(String)).size > 1) fail("all URLs with options must have the same ones");
  const [first = "", password] = logins[0] ?? [];
  return {
    endpoints: parts.map((part, i) => parseAddress(urls[i]?.address ?? part, i + 1)),
    user: password === undefined ? "" : first,
    password: password ?? "",
    /** The X of redis://X@HOST is the password, unless one is given separately. */
    userOrPassword: password === undefined ? first : "",
    tls: urls.some((url) => url?.tls),
    files: new Map(queries[0]),
  };
}

function parseUrl(text: string) {
  const [, scheme = "", login, host, port, path = "/", search = ""] = URL_FORM.exec(text) ?? [];
  if (!host) fail(BAD_URL);
  if (!/^rediss?$/i.test(scheme)) fail("a URL must begin with redis://, or rediss:// for TLS");
  if (path !== "/" && path !== "/0") {
    fail(
      "the URL must have no database other than 0. Native locks do not exclude keys in other " +
        `databases, so remove the number only if no program takes the same locks there${ADVICE}`,
    );
  }
  const tls = scheme.toLowerCase() === "rediss";
  decode(search); // URLSearchParams accepts a malformed escape
  const query = new URLSearchParams(search);
  query.sort();
  for (const [name, value] of query) {
    if (!/^tls-(ca|cert|key)$/.test(name) || !value || query.getAll(name).length > 1) {
      fail(`the only options of a URL are tls-ca, tls-cert and tls-key, with a path each${ADVICE}`);
    }
    if (!tls) fail("a URL with TLS options must begin with rediss://");
  }
  const address = `${host}:${port || "6379"}`;
  return { address, tls, query, login: login?.split(/:(.*)/, 2).map(decode) };
}

function parseAddress(text: string, position: number): Address {
  const [, ipv6, name, digits] = ADDRESS_FORM.exec(text) ?? [];
  const port = Number(digits ?? 0);
  if (port < 1 || port > 65535) {
    fail(`address ${position} is not HOST:PORT with a port from 1 to 65535`);
  }
  return { host: ipv6 ?? (name || "localhost"), port };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    fail(BAD_URL);
  }
}

function fail(problem: string): never {
  throw new MisconfiguredError(`endpoints (COORDD_ENDPOINTS): ${problem}`);
}
