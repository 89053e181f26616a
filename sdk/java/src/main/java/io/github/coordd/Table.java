package io.github.coordd;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** One version of the owners of a pool's partitions. It never changes, so readers need no lock. */
record Table(String incarnation, long version, String[] owners, long[] tokens,
    Map<Object, Object> addresses, Set<Object> parked) {
  static Table empty(int partitions) {
    return new Table("", 0, new String[partitions], new long[partitions], Map.of(), Set.of());
  }

  /** Returns the table after a reply or a push, or null if changes before that are missing. */
  Table next(Object update) {
    boolean isSamePool = incarnation.equals(Replies.text(update, "incarnation"));
    long from = Replies.number(update, "from");
    long to = Replies.number(update, "version");
    if (isSamePool && to <= version) {
      return this;
    } else if (from != 0 && (!isSamePool || from > version)) {
      return null;
    }
    // Each row has its value at the new version, so changes from an earlier one apply too.
    Table base = from == 0 ? empty(owners.length) : this;
    List<?> workers = Replies.list(update, "workers");
    var next = new Table(Replies.text(update, "incarnation"), to, base.owners.clone(),
        base.tokens.clone(), workers.isEmpty() ? base.addresses : new HashMap<>(),
        new HashSet<>(Replies.list(update, "parked")));
    for (int i = 0; i < workers.size(); i += 3) {
      next.addresses.put(workers.get(i), workers.get(i + 2));
    }
    List<?> changes = Replies.list(update, "changes");
    for (int i = 0; i < changes.size(); i += 4) {
      int partition = ((Long) changes.get(i)).intValue();
      String owner = (String) changes.get(i + 1);
      next.owners[partition] = owner.isEmpty() ? null : owner.intern();
      next.tokens[partition] = (Long) changes.get(i + 2);
    }
    return next;
  }

  boolean isParked(int partition) {
    return parked.contains((long) partition);
  }

  Route route(int partition) {
    String owner = owners[partition];
    return owner == null ? new Route(partition, "", "", 0, incarnation) : new Route(
        partition, owner, (String) addresses.getOrDefault(owner, ""), tokens[partition],
        incarnation);
  }
}
