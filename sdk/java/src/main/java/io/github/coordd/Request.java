package io.github.coordd;

import java.util.List;

/** What a pipeline sends. The command is chosen only when it is sent, so it is never outdated. */
interface Request {
  enum Kind {
    RENEWAL,
    CLOSE,
    ACQUIRE,
    OPEN,
    READ
  }

  /** Names the queue. A request must be withdrawn before its kind changes. */
  Kind kind();

  /** Returns the command to send now, or null if the request is not needed any more. */
  List<Object> command();

  /** Takes a reply. False means that the request must be repeated at another node. */
  boolean handle(List<Object> command, Object reply, long sentAt);

  /** Submits the request again if it still needs the answer to this command. */
  void repeat(List<Object> command);
}
