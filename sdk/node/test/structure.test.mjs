import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

import { Heap } from "../dist/heap.js";

test("no file imports one that imports it, not even for types", () => {
  const folder = new URL("../src/", import.meta.url);
  const importsOf = (file) =>
    readFileSync(new URL(file, folder), "utf8")
      .matchAll(/"\.\/([\w-]+)\.js"/g)
      .map(([, name]) => `${name}.ts`);
  const checked = new Set();
  const visit = (file, path) => {
    assert.ok(!path.includes(file), [...path, file].join(" imports "));
    if (!checked.has(file)) for (const next of importsOf(file)) visit(next, [...path, file]);
    checked.add(file);
  };
  visit("index.ts", []);
  assert.deepEqual([...checked].sort(), readdirSync(folder).sort());
});

test("a heap has the lowest key first, after any changes", () => {
  const random = (limit) => Math.floor(Math.random() * limit);
  for (const count of [1, 3, 30, 300]) {
    const items = Array.from({ length: count }, () => ({ heapIndex: -1, heapKey: 0 }));
    const [heap, keys] = [new Heap(), new Map()];
    for (let step = 0; step < 3000; step++) {
      const item = (random(4) === 0 && heap.first) || items[random(count)];
      if (random(3) === 0) {
        heap.delete(item);
        keys.delete(item);
      } else {
        keys.set(item, random(100));
        heap.set(item, keys.get(item));
      }
      assert.equal(heap.size, keys.size);
      assert.equal(keys.get(heap.first) ?? Infinity, Math.min(...keys.values()));
    }
  }
});
