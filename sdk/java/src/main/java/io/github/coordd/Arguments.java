package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

/** Checks of arguments, which throw {@link IllegalArgumentException}. */
final class Arguments {
  private static final int MAX_NAME_BYTES = 4096;

  private Arguments() {}

  /** Returns the bytes of a valid name. */
  static byte[] checkName(String what, String name) {
    byte[] bytes = name.getBytes(UTF_8);
    if (bytes.length == 0 || bytes.length > MAX_NAME_BYTES) {
      throw new IllegalArgumentException(what + " must have 1 to 4096 bytes");
    }
    return bytes;
  }

  static void require(boolean isValid, String problem) {
    if (!isValid) {
      throw new IllegalArgumentException(problem);
    }
  }
}
