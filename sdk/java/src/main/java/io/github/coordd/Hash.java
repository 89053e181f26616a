package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** Maps keys to partitions, with XXH64 and the seed 0. */
final class Hash {
  private static final long P1 = 0x9E3779B185EBCA87L;
  private static final long P2 = 0xC2B2AE3D27D4EB4FL;
  private static final long P3 = 0x165667B19E3779F9L;
  private static final long P4 = 0x85EBCA77C2B2AE63L;
  private static final long P5 = 0x27D4EB2F165667C5L;
  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle INTS =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private Hash() {}

  /** Refuses what getBytes would turn into "?", because no other client could name that key. */
  static byte[] utf8(String key) {
    if (key.codePoints().anyMatch(point -> Character.getType(point) == Character.SURROGATE)) {
      throw new IllegalArgumentException(
          "the key has a lone surrogate, which UTF-8 cannot encode; repair it, or pass bytes");
    }
    return key.getBytes(UTF_8);
  }

  static int partition(byte[] key, int partitions) {
    return (int) Math.unsignedMultiplyHigh(xxh64(key), partitions);
  }

  private static long xxh64(byte[] key) {
    int at = 0;
    long hash = P5;
    if (key.length >= 32) {
      long[] lanes = {P1 + P2, P2, 0, -P1};
      for (; at < key.length / 32 * 32; at += 8) {
        lanes[at / 8 % 4] = round(lanes[at / 8 % 4], (long) LONGS.get(key, at));
      }
      hash = Long.rotateLeft(lanes[0], 1) + Long.rotateLeft(lanes[1], 7)
          + Long.rotateLeft(lanes[2], 12) + Long.rotateLeft(lanes[3], 18);
      for (long lane : lanes) {
        hash = (hash ^ round(0, lane)) * P1 + P4;
      }
    }
    hash += key.length;
    for (; key.length - at >= 8; at += 8) {
      hash = Long.rotateLeft(hash ^ round(0, (long) LONGS.get(key, at)), 27) * P1 + P4;
    }
    if (key.length - at >= 4) {
      long word = Integer.toUnsignedLong((int) INTS.get(key, at));
      hash = Long.rotateLeft(hash ^ word * P1, 23) * P2 + P3;
      at += 4;
    }
    for (; at < key.length; at++) {
      hash = Long.rotateLeft(hash ^ (key[at] & 0xFF) * P5, 11) * P1;
    }
    hash = (hash ^ hash >>> 33) * P2;
    hash = (hash ^ hash >>> 29) * P3;
    return hash ^ hash >>> 32;
  }

  private static long round(long lane, long word) {
    return Long.rotateLeft(lane + word * P2, 31) * P1;
  }
}
