import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";

import { NodeRefused } from "../dist/failures.js";
import { encode, MAX_BYTES, MAX_DEPTH, Push, Reader, ReplyError } from "../dist/resp.js";

const STREAM = Buffer.from(
  "%2\r\n+a\r\n:-9223372036854775807\r\n$1\r\nb\r\n*3\r\n_\r\n$-1\r\n,1.5\r\n" +
    ">2\r\n$4\r\né\r\n\r\n~0\r\n=6\r\ntxt:hi\r\n-HELD é\r\n",
);

function read(...chunks) {
  const reader = new Reader();
  return chunks.flatMap((chunk) => [...reader.feed(Buffer.from(chunk))]);
}

test("messages may be split anywhere", () => {
  const map = new Map(Object.entries({ a: 1n - 2n ** 63n, b: [null, null, "1.5"] }));
  const messages = [map, new Push(["é\r\n", []]), "hi", new ReplyError("HELD é")];
  for (let i = 0; i < STREAM.length; i++) {
    assert.deepEqual(read(STREAM.subarray(0, i), STREAM.subarray(i)), messages);
  }
  assert.deepEqual(read(encode([["A", "é\r\n", 1]])), [["A", "é\r\n", "1"]]);
});

test("size and nesting are limited", () => {
  const nested = (depth) => `${"*1\r\n".repeat(depth)}:1\r\n`;
  assert.equal(read(nested(MAX_DEPTH)).length, 1);
  assert.equal(read(`$${MAX_BYTES - 20}\r\n`, "x".repeat(MAX_BYTES - 20), "\r\n").length, 1);
  const tooLarge = ["+".repeat(MAX_BYTES + 1), `$${MAX_BYTES + 1}\r\n`];
  for (const data of [nested(MAX_DEPTH + 1), ...tooLarge, "*-2\r\n", ":x\r\n", "H"]) {
    assert.throws(() => read(data), NodeRefused);
  }
});

test("the items of a long message are parsed once, and count toward its size", (t) => {
  const item = `$4096\r\n${"é".repeat(2048)}\r\n`;
  const from = t.mock.method(Buffer, "from");
  assert.equal(read("*200\r\n", ...Array(200).fill(item))[0].length, 200);
  assert.ok(from.mock.callCount() < 3 * 200);
  from.mock.restore();
  assert.throws(() => read("*9999\r\n", ...Array(4100).fill(item)), NodeRefused);
  assert.equal(read(...Array(4100).fill(item)).length, 4100);
});

test("damaged input is read alike in pieces, or refused", () => {
  const outcome = (...chunks) => {
    try {
      return inspect(read(...chunks), { depth: null });
    } catch (error) {
      if (error instanceof NodeRefused) return "refused";
      throw error;
    }
  };
  let seed = 1;
  const random = (limit) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  const outcomes = new Set();
  for (let round = 0; round < 10_000; round++) {
    const data = [...STREAM];
    for (let changes = 1 + random(4); changes > 0; changes--) {
      const inserted = Array.from({ length: random(3) }, () => STREAM[random(STREAM.length)]);
      data.splice(random(data.length), random(3), ...inserted);
    }
    const [whole, at] = [outcome(data), random(data.length)];
    assert.equal(outcome(data.slice(0, at), data.slice(at)), whole);
    outcomes.add(whole);
  }
  assert.ok(outcomes.has("refused") && outcomes.size > 100);
});
