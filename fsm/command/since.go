package command

// introduce adds a kind that came with a later machine version. Machines of before it would stop at
// an entry that has one, so a node proposes none until the cluster has the version.
func introduce[T Op, P fields[T]](
	version uint32,
	word string,
	names func(T) nameList,
	claim func(T) Claim,
	profile profiler[T],
) {
	describe[T, P](word, names, claim, profile)
	var zero T
	rows[zero.Kind()].since = version
}

// SinceOf is the machine version that an op needs: the highest of those that it is made of. 1 is
// that of the first release.
func SinceOf(op Op) uint32 {
	row, _ := rowOf(op.Kind())
	version := max(1, row.since)
	if script, is := op.(Script); is && len(script.Program) > 0 && script.Program[0] > 1 {
		version = 4 // its format is read from then on
	}
	if transaction, is := op.(Transaction); is {
		for _, inner := range transaction.Ops {
			version = max(version, SinceOf(inner))
		}
	}
	return version
}
