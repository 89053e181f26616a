package io.github.coordd;

import java.util.List;

/** The ID of a cluster, and those of the clusters that it has replaced. */
record Cluster(String id, List<String> predecessors) {}
