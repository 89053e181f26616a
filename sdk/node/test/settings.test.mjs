import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import dns from "node:dns/promises";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { inspect } from "node:util";

import { Locker, MisconfiguredError } from "coordd";

import { readSettings } from "../dist/settings.js";
import { FakeNode } from "./fake-node.mjs";

const directory = mkdtempSync(join(tmpdir(), "coordd-"));
after(() => rmSync(directory, { recursive: true }));

/** Writes a self-signed certificate for a host, and returns its paths and contents. */
function certificate(name, host, algorithm = "ec -pkeyopt ec_paramgen_curve:P-256") {
  const [certPath, keyPath] = [join(directory, `${name}.pem`), join(directory, `${name}.key`)];
  const request = `req -x509 -nodes -newkey ${algorithm} -subj /CN=${name} -addext`.split(" ");
  const rest = [`subjectAltName=${host}`, "-out", certPath, "-keyout", keyPath];
  execFileSync("openssl", [...request, ...rest], { stdio: "pipe" });
  return { certPath, keyPath, cert: readFileSync(certPath), key: readFileSync(keyPath) };
}

const server = certificate("server", "IP:127.0.0.1");
const named = certificate("named", "DNS:localhost", "ed25519");
const cycle = (locker) => locker.withLock("a", { waitMs: Infinity }, () => {});

function summary(options, env = {}) {
  const { endpoints, login, tls } = readSettings(options, env);
  const addresses = endpoints.map(({ host, port }) => `${host} ${port}`);
  return [addresses.join(","), ...login(), ...(tls ? ["TLS"] : [])].join("|");
}

test("endpoints have the syntax of the Go client", () => {
  for (const [endpoints, expected] of [
    [" a:1 ,, [::1]:65535\r\n", "a 1,::1 65535"],
    [["a:1", "b:2,c:3"], "a 1,b 2,c 3"],
    [":1", "localhost 1"],
    ["redis://a", "a 6379"],
    ["REDISS://[::1]:2/0", "::1 2|TLS"],
    ["redis://pw@a/", "a 6379|pw"],
    ["redis://:pw@a", "a 6379|pw"],
    ["redis://u:p%2C%40+:@x@a:1,b:2", "a 1,b 2|u|p,@+:@x"],
    ["redis://u:p@a,rediss://u:%70@b", "a 6379,b 6379|u|p|TLS"],
    [`rediss://a?tls-ca=${encodeURIComponent(server.certPath)},b:2`, "a 6379,b 2|TLS"],
  ]) {
    assert.equal(summary({ endpoints }), expected);
  }
});

test("options override variables, and variables override URLs", () => {
  const env = { COORDD_ENDPOINTS: "redis://u:p@a:1", COORDD_PASSWORD: "q", COORDD_TLS: "1" };
  assert.equal(summary({}, env), "a 1|u|q|TLS");
  assert.equal(summary({ endpoints: null }, env), "a 1|u|q|TLS");
  assert.equal(summary({ user: "v", tls: false }, env), "a 1|v|q");
  assert.equal(summary({ endpoints: "b:2" }, env), "b 2");
  assert.equal(summary({ endpoints: "redis://u@a:1", password: "q" }), "a 1|u|q");
  const empty = { COORDD_ENDPOINTS: "", COORDD_USER: "", COORDD_TLS: "", COORDD_TLS_CA: "" };
  assert.equal(summary({}, empty), "127.0.0.1 7379,127.0.0.1 7380,127.0.0.1 7381");
  assert.throws(() => summary({}, { COORDD_TLS: "yes" }), MisconfiguredError);
});

test("bad settings are refused without showing a secret", () => {
  for (const options of [
    ...[
      ...["", ",", [], "hunter2", "a:0", "a:65536", "::1:1", "a b:1", '"a:1"', "u:hunter2@a:1"],
      ...["http://a", "redis://", "redis://a/1", "redis://a#hunter2", "redis://u:hunter2/x@a"],
      ...["redis://u:hunter2,x@a", "redis://u:hunter2%@a", "redis://u:hunter2 @a", "redis://u:@a"],
      ...["redis://u:p@a,redis://u:hunter2@b", "rediss://a?password=hunter2", "rediss://a?tls-ca="],
      `redis://a?tls-ca=${server.certPath}`,
      `rediss://a?tls-ca=${server.certPath}&tls-ca=${server.certPath}`,
      `rediss://a?tls-ca=${server.certPath},rediss://b?tls-ca=${named.certPath}`,
    ].map((endpoints) => ({ endpoints })),
    { user: "u" },
    { tlsCa: "hunter2" },
    { tlsCa: server.keyPath },
    { clientCert: server.certPath },
    { clientCert: server.certPath, clientKey: named.keyPath },
    { clientCert: server.certPath, clientKey: "-----BEGIN PRIVATE KEY-----\nhunter2" },
  ]) {
    const refused = (error) =>
      error instanceof MisconfiguredError && !/hunter2/.test(inspect(error));
    assert.throws(() => new Locker({ endpoints: "a:1", ...options }), refused, inspect(options));
  }
  for (const options of ["redis://a", null, { host: "a" }, { tls: "false" }]) {
    assert.throws(() => new Locker(options), TypeError);
  }
});

test("a file of authorities may have a byte order mark, CRLF and several of them", async (t) => {
  const tlsCa = join(directory, "windows.pem");
  writeFileSync(tlsCa, `\ufeff${server.cert}# another\n${named.cert}`.replaceAll("\n", "\r\n"));
  const [byAddress, byName] = [
    await FakeNode.start(t, {}, server),
    await FakeNode.start(t, {}, named),
  ];
  t.mock.method(dns, "lookup", async () => [{ address: "127.0.0.1" }]);
  await cycle(new Locker({ endpoints: byAddress.address, tlsCa }));
  await cycle(new Locker({ endpoints: `localhost:${byName.port}`, tlsCa }));
  byName.answers.INFO = (_, { servername }) => (servername === "localhost" ? undefined : "");
  await cycle(new Locker({ endpoints: `localhost.:${byName.port}`, tlsCa }));
});

test("a file of authorities may have a key, but no damaged certificate", async (t) => {
  const tlsCa = join(directory, "damaged.pem");
  const { address: endpoints } = await FakeNode.start(t, {}, server);
  writeFileSync(tlsCa, `${named.key}${named.cert}${server.cert}`);
  await cycle(new Locker({ endpoints, tlsCa }));
  writeFileSync(tlsCa, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
  assert.throws(() => new Locker({ endpoints, tlsCa }), MisconfiguredError);
});

test("white space around a value is named", async (t) => {
  const expected = { name: "MisconfiguredError", message: /white space/ };
  assert.throws(() => new Locker({ endpoints: "a:1", tlsCa: `${server.certPath}\r` }), expected);
  const node = await FakeNode.start(t, { AUTH: () => new Error("WRONGPASS invalid") });
  await assert.rejects(cycle(new Locker({ endpoints: node.address, password: "pw\n" })), expected);
});

test("certificates are verified", { concurrency: true }, async (t) => {
  const mutual = { ...server, ca: server.cert, requestCert: true };
  const cases = Object.entries({
    "another authority": [server, { tlsCa: named.certPath }],
    "another host": [named, { tlsCa: named.certPath }],
    "no client certificate": [mutual, { tlsCa: server.certPath }],
  }).map(([name, [tls, options]]) =>
    t.test(name, async (t) => {
      const node = await FakeNode.start(t, {}, tls);
      const locker = new Locker({ endpoints: node.address, password: "pw", ...options });
      await assert.rejects(cycle(locker), MisconfiguredError);
      assert.deepEqual(node.commands, []);
    }),
  );
  await Promise.all(cases);
});

test("new connections use a renewed client certificate, once its key matches", async (t) => {
  const subjects = [];
  const INFO = (_, socket) => void subjects.push(socket.getPeerCertificate().subject.CN);
  const mutual = { ...server, ca: [server.cert, named.cert], requestCert: true };
  const node = await FakeNode.start(t, { INFO }, mutual);
  const [clientCert, clientKey] = [join(directory, "client.pem"), join(directory, "client.key")];
  copyFileSync(server.certPath, clientCert);
  copyFileSync(server.keyPath, clientKey);
  const locker = new Locker({
    endpoints: node.address,
    tlsCa: server.certPath,
    clientCert,
    clientKey,
  });
  copyFileSync(named.certPath, clientCert);
  await cycle(locker);
  copyFileSync(named.keyPath, clientKey);
  node.disconnect();
  await cycle(locker);
  assert.deepEqual([...new Set(subjects)], ["server", "named"]);
});
