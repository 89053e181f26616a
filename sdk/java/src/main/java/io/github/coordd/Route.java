package io.github.coordd;

import java.io.Serializable;

/**
 * The owner of a partition, as a {@link Pool} last heard of it.
 *
 * @param partition the number of the partition
 * @param worker the ID of the owner, or "" if the partition has none
 * @param address the address that the owner has published, or ""
 * @param token the fencing token of the owner, or 0 if the partition has none
 * @param incarnation changes when the pool is deleted and created again
 */
public record Route(int partition, String worker, String address, long token, String incarnation)
    implements Serializable {}
