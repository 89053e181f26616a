package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Aggregate says what becomes of the scores that a member has in several sorted sets.
type Aggregate uint8

// The aggregates.
const (
	ScoreSum Aggregate = 0
	ScoreMin Aggregate = 1
	ScoreMax Aggregate = 2
)

// SortedCombine reads a combination of sorted sets and sets, whose members have the score 1
// (ZUNION, ZINTER, ZDIFF). With Counted it answers how many members there are, at most Limit unless
// that is 0 (ZINTERCARD).
type SortedCombine struct {
	Names []Name      `told:"names"`
	How   Combination `told:"how"`
	// One factor for the scores of each name, or none.
	Weights   []Score   `told:"weights"`
	Aggregate Aggregate `told:"aggregate"`
	Scores    bool      `told:"-"`
	Counted   bool      `told:"-"`
	Limit     int64     `told:"limit"`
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

// SortedCombineStore replaces a name by such a combination and counts its members (ZUNIONSTORE and
// its like).
type SortedCombineStore struct {
	To        Name        `told:"to"`
	Names     []Name      `told:"names"`
	How       Combination `told:"how"`
	Weights   []Score     `told:"weights"`
	Aggregate Aggregate   `told:"aggregate"`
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
