package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Aggregate selects how a member's scores in several sorted sets are merged.
type Aggregate uint8

// The aggregates.
const (
	ScoreSum Aggregate = 0
	ScoreMin Aggregate = 1
	ScoreMax Aggregate = 2
)

// SortedCombine returns a combination of sorted sets and sets (ZUNION, ZINTER, ZDIFF). Members of
// sets have the score 1. With Counted it returns the number of members, capped at Limit unless that
// is 0 (ZINTERCARD).
type SortedCombine struct {
	Names []Name      `inspect:"names"`
	How   Combination `inspect:"how"`
	// One factor for the scores of each name, or none.
	Weights   []Score   `inspect:"weights"`
	Aggregate Aggregate `inspect:"aggregate"`
	Scores    bool      `inspect:"-"`
	Counted   bool      `inspect:"-"`
	Limit     int64     `inspect:"limit"`
}

// Kind implements Op.
func (SortedCombine) Kind() Kind { return KindSortedCombine }

// ReadOnly implements Op.
func (SortedCombine) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o SortedCombine) Bytes() int { return 10 * len(o.Weights) }

func (o SortedCombine) elements() ([][]byte, int64) { return nil, o.Limit }

func (o *SortedCombine) code(c *coder) {
	c.names(&o.Names)
	c.Byte((*byte)(&o.How), byte(Difference))
	list(c, &o.Weights, (*coder).score)
	c.Byte((*byte)(&o.Aggregate), byte(ScoreMax))
	c.Bool(&o.Scores)
	c.Bool(&o.Counted)
	c.Int(&o.Limit)
}

// SortedCombineStore overwrites a name with the result of a SortedCombine and returns its size
// (ZUNIONSTORE, ZINTERSTORE, ZDIFFSTORE).
type SortedCombineStore struct {
	To        Name        `inspect:"to"`
	Names     []Name      `inspect:"names"`
	How       Combination `inspect:"how"`
	Weights   []Score     `inspect:"weights"`
	Aggregate Aggregate   `inspect:"aggregate"`
}

// Kind implements Op.
func (SortedCombineStore) Kind() Kind { return KindSortedCombineStore }

// ReadOnly implements Op.
func (SortedCombineStore) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedCombineStore) Bytes() int { return 10 * len(o.Weights) }

func (o SortedCombineStore) event() string {
	return [...]string{"zzinterstore", "zzunionstore", "zzdiffstore"}[o.How]
}

func (o *SortedCombineStore) code(c *coder) {
	c.name(&o.To)
	c.names(&o.Names)
	c.Byte((*byte)(&o.How), byte(Difference))
	list(c, &o.Weights, (*coder).score)
	c.Byte((*byte)(&o.Aggregate), byte(ScoreMax))
}

func init() {
	introduce(versions.CompactLocks, "sorted_combine",
		several(func(o SortedCombine) []Name { return o.Names }), keeps, rangeRead, noEvents)
	introduce(versions.CompactLocks, "sorted_combine_store",
		several(func(o SortedCombineStore) []Name { return append([]Name{o.To}, o.Names...) }), replaces,
		point, keyEventBy(SortedCombineStore.event))
}
