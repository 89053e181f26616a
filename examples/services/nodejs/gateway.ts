// A gateway: gateway.js HOST:PORT. It sends each POST /?key=KEY to the worker that owns the key.
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";

import { Locker, type Route } from "coordd";

const pool = new Locker().pool("counters", { partitions: 32 });

/** Returns undefined if the worker has certainly not run the request. */
async function send(route: Route, key: string, signal: AbortSignal) {
  if (!route.worker) return undefined;
  const headers = {
    "Coordd-Pool-Incarnation": route.incarnation,
    "Coordd-Pool-Key-Escaped": encodeURIComponent(key),
  };
  const request = http.request(`http://${route.address}/`, { method: "POST", headers, signal });
  try {
    const [response] = (await once(request.end(), "response")) as [http.IncomingMessage];
    const answer = { status: response.statusCode ?? 502, body: await text(response) };
    return answer.status === 421 && response.headers["coordd-pool"] ? undefined : answer;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ECONNREFUSED") return undefined;
    throw error; // The request may have run, so it is not repeated.
  }
}

async function forward(key: string) {
  const signal = AbortSignal.timeout(15_000); // longer than the TTL of a worker that has died
  let route = await pool.owner(key);
  // The same route is tried again, because a new owner may learn of its partition a little later.
  for (let waitMs = 10; ; waitMs = Math.min(2 * waitMs, 500)) {
    signal.throwIfAborted();
    const answer = await send(route, key, signal);
    if (answer) return answer;
    route = await pool.owner(key, { newerThan: route, waitMs });
  }
}

const { hostname, port } = new URL(`http://${process.argv[2]}`);
http
  .createServer((request, response) => {
    const key = URL.parse(request.url ?? "", "http://gateway")?.searchParams.get("key");
    if (request.method !== "POST" || !key) return response.writeHead(400).end("POST /?key=KEY");
    forward(key).then(
      ({ status, body }) => response.writeHead(status).end(body),
      (error: unknown) => {
        console.error(error);
        response.writeHead(502).end("no worker has answered; the request may have run");
      },
    );
  })
  .listen(Number(port), hostname);
