import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { createSecureContext, type SecureContext } from "node:tls";

import { checkOptions } from "./arguments.js";
import { MisconfiguredError } from "./errors.js";
import type { LockerOptions } from "./types.js";
import { type Address, parseEndpoints } from "./urls.js";

export interface Settings {
  endpoints: Address[];
  /** Returns the arguments of AUTH, or none. A function shows no password when it is inspected. */
  login: () => string[];
  /** A note for the error of a refused login. */
  loginAdvice: string;
  /** Returns the TLS context for a new connection. It is undefined without TLS. */
  tls: (() => SecureContext) | undefined;
}

const DEV_ENDPOINTS = "127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381";
const CA = "tlsCa (COORDD_TLS_CA)";
const CERT = "clientCert (COORDD_CLIENT_CERT)";
const KEY = "clientKey (COORDD_CLIENT_KEY)";
const TYPES = {
  endpoints: "string or object (an array)",
  user: "string",
  password: "string",
  tls: "boolean",
  tlsCa: "string",
  clientCert: "string",
  clientKey: "string",
  onEvent: "function",
};

/** Combines options and variables as client.OptionsFromEnv of the Go client does. */
export function readSettings(options: LockerOptions, environment: NodeJS.ProcessEnv): Settings {
  checkOptions(options, TYPES);
  const env = options.endpoints == null ? environment : {};
  const list = options.endpoints ?? (env.COORDD_ENDPOINTS || DEV_ENDPOINTS);
  const url = parseEndpoints(typeof list === "string" ? list : list.join(","));

  let user = (options.user ?? env.COORDD_USER) || url.user;
  let password = (options.password ?? env.COORDD_PASSWORD) || url.password;
  if (password) user ||= url.userOrPassword;
  else password = url.userOrPassword;
  if (user && !password) throw new MisconfiguredError("a user needs a password (COORDD_PASSWORD)");

  const ca = (options.tlsCa ?? env.COORDD_TLS_CA) || url.files.get("tls-ca");
  const cert = (options.clientCert ?? env.COORDD_CLIENT_CERT) || url.files.get("tls-cert");
  const key = (options.clientKey ?? env.COORDD_CLIENT_KEY) || url.files.get("tls-key");
  if (!cert !== !key) throw new MisconfiguredError(`${CERT} and ${KEY} must be set together`);
  const usesTls = (options.tls ?? parseTls(env.COORDD_TLS)) || url.tls || ca || cert;
  return {
    endpoints: url.endpoints,
    login: () => [user, password].filter(Boolean),
    loginAdvice: noteWhiteSpace("the user or the password", user, password),
    tls: usesTls ? tlsContexts(ca, cert, key) : undefined,
  };
}

function parseTls(value = ""): boolean {
  if (/^(1|t|T|true|True|TRUE)$/.test(value)) return true;
  if (/^(|0|f|F|false|False|FALSE)$/.test(value)) return false;
  throw new MisconfiguredError("COORDD_TLS must be true or false");
}

function tlsContexts(caPath?: string, certPath?: string, keyPath?: string): () => SecureContext {
  const ca = caPath ? readAuthorities(caPath) : undefined;
  // As in Go, the file may hold an intermediate authority without its root.
  const common = { ca, minVersion: "TLSv1.2", allowPartialTrustChain: Boolean(ca) } as const;
  const files = certPath && keyPath && { cert: resolve(certPath), key: resolve(keyPath) };
  const load = () => {
    const pair = files && { cert: readPem(CERT, files.cert), key: readPem(KEY, files.key) };
    try {
      const context = createSecureContext({ ...common, ...pair });
      // OpenSSL itself accepts a key of another type than the certificate's.
      if (!pair || new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) {
        return context;
      }
    } catch {
      // The messages of OpenSSL name no setting.
    }
    throw new MisconfiguredError(`${CERT} and ${KEY} are not a PEM certificate and its key`);
  };
  let context = load();
  return () => {
    try {
      if (files) context = load();
    } catch {
      // While the files are being replaced, the previous pair stays in use.
    }
    return context;
  };
}

function readAuthorities(path: string): string {
  const text = readPem(CA, path);
  try {
    new X509Certificate(text); // createSecureContext would accept any text
  } catch {
    throw new MisconfiguredError(`${CA} contains no PEM certificate, or a damaged one`);
  }
  return text;
}

function readPem(setting: string, path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    // The value may be a pasted key or password, and the error of node:fs would quote it.
    const shown = /^[^\s=?@]{1,250}\.(pem|crt|key)$/.test(path) ? path : "the value is hidden";
    const { code = "error" } = error as NodeJS.ErrnoException;
    const problem = `${code} (${shown})${noteWhiteSpace("the path", path)}`;
    throw new MisconfiguredError(`${setting} must be a readable file's path: ${problem}`);
  }
}

function noteWhiteSpace(what: string, ...values: string[]): string {
  const isPadded = values.some((value) => value !== value.trim());
  return isPadded ? ` (${what} begins or ends with white space, such as a line end)` : "";
}
