package io.github.coordd;

import java.util.List;

/** What a pipeline sends. The command is chosen only when it is sent, so it is never outdated. */
interface Request {
  /** Renewals and closes are on one pipeline, and the other kinds on another. */
  enum Kind {
    RENEWAL(7, 0),
    CLOSE(1, 0),
    ACQUIRE(2, 1),
    OPEN(1, 2),
    READ(1, 1);

    /** How many requests its queue may put into a batch before the next queue's turn. */
    final int share;

    /** How many round trips its caller still needs. It is 0 if the request is sent however late. */
    final int trips;

    Kind(int share, int trips) {
      this.share = share;
      this.trips = trips;
    }
  }

  /** Names the queue. A request must be withdrawn before its kind changes. */
  Kind kind();

  /** Returns the time after which an answer is useless, or NEVER. Renewals are sorted by it. */
  long deadline();

  /** The request has left its queue unsent, because it could not have met its deadline. */
  void onDropped();

  /** Returns the command to send now, or null if the request is not needed any more. */
  List<Object> command();

  /** Takes a reply. False means that the request must be repeated at another node. */
  boolean handle(List<Object> command, Object reply, long sentAt);

  /** Submits the request again if it still needs the answer to this command. */
  void repeat(List<Object> command);
}
