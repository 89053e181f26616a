package io.github.coordd;

import java.util.List;

/** A value of the settings, and the name of its source for errors. */
record Setting(String source, String value) {
  /** Returns a note for an error, which is empty unless one of the values is padded. */
  static String noteWhiteSpace(String what, List<String> values) {
    boolean isPadded = values.stream().anyMatch(value -> !value.equals(value.strip()));
    return isPadded ? " (" + what + " begins or ends with white space, such as a line end)" : "";
  }
}
