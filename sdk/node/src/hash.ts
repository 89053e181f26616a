// XXH64 with the seed 0. V8 compiles arithmetic inside BigInt.asUintN(64, …) to machine integers.
const PRIME_1 = 0x9e3779b185ebca87n;
const PRIME_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME_3 = 0x165667b19e3779f9n;
const PRIME_4 = 0x85ebca77c2b2ae63n;
const PRIME_5 = 0x27d4eb2f165667c5n;

const add = (a: bigint, b: bigint) => BigInt.asUintN(64, a + b);
const multiply = (a: bigint, b: bigint) => BigInt.asUintN(64, a * b);
const rotate = (x: bigint, bits: bigint) => BigInt.asUintN(64, x << bits) | (x >> (64n - bits));
const round = (sum: bigint, input: bigint) =>
  multiply(rotate(add(sum, multiply(input, PRIME_2)), 31n), PRIME_1);

export function xxhash64(bytes: Uint8Array): bigint {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let [hash, at] = [PRIME_5, 0];
  if (length >= 32) {
    let [a, b, c, d] = [add(PRIME_1, PRIME_2), PRIME_2, 0n, add(0n, -PRIME_1)];
    for (; at + 32 <= length; at += 32) {
      a = round(a, view.getBigUint64(at, true));
      b = round(b, view.getBigUint64(at + 8, true));
      c = round(c, view.getBigUint64(at + 16, true));
      d = round(d, view.getBigUint64(at + 24, true));
    }
    hash = add(add(rotate(a, 1n), rotate(b, 7n)), add(rotate(c, 12n), rotate(d, 18n)));
    for (const lane of [a, b, c, d]) hash = add(multiply(hash ^ round(0n, lane), PRIME_1), PRIME_4);
  }
  hash = add(hash, BigInt(length));
  for (; at + 8 <= length; at += 8) {
    hash ^= round(0n, view.getBigUint64(at, true));
    hash = add(multiply(rotate(hash, 27n), PRIME_1), PRIME_4);
  }
  for (; at + 4 <= length; at += 4) {
    hash ^= multiply(BigInt(view.getUint32(at, true)), PRIME_1);
    hash = add(multiply(rotate(hash, 23n), PRIME_2), PRIME_3);
  }
  for (; at < length; at++) {
    hash = multiply(rotate(hash ^ multiply(BigInt(view.getUint8(at)), PRIME_5), 11n), PRIME_1);
  }
  hash = multiply(hash ^ (hash >> 33n), PRIME_2);
  hash = multiply(hash ^ (hash >> 29n), PRIME_3);
  return hash ^ (hash >> 32n);
}

/** Returns the partition of a key, as docs/protocol/pools.md defines it. */
export function partitionOf(key: string | Uint8Array, partitions: number): number {
  // Buffer.from would turn it into U+FFFD, and no other client could name that key.
  if (typeof key === "string" && !key.isWellFormed()) {
    throw new TypeError(
      "the key has a lone surrogate, which UTF-8 cannot encode; repair it, or pass bytes",
    );
  }
  const hash = xxhash64(typeof key === "string" ? Buffer.from(key) : key);
  return Number((hash * BigInt(partitions)) >> 64n);
}
