package command

import (
	"math"

	"github.com/coordd/coordd/fsm/internal/versions"
)

// Score orders the members of a sorted set. It is never NaN.
type Score float64

func (c *coder) score(v *Score) {
	bits := math.Float64bits(float64(*v))
	c.Uint(&bits)
	if !c.Writing {
		if *v = Score(math.Float64frombits(bits)); *v != *v {
			c.Fail()
		}
	}
}

// ScoredMember is a member with its score.
type ScoredMember struct {
	Score  Score  `told:"score"`
	Member []byte `told:"member"`
}

// SortedReply says in which shape a SortedAdd answers.
type SortedReply uint8

// The shapes.
const (
	SortedReplyAdded   SortedReply = 0 // how many members are new
	SortedReplyChanged SortedReply = 1 // how many are new or have another score (CH)
	SortedReplyScore   SortedReply = 2 // the score of the one member is increased, and answered (INCR)
)

// SortedAdd adds members or changes their scores (ZADD, ZINCRBY). Condition is Always, IfAbsent or
// IfPresent; Only is Always, IfGreater or IfLess, of the new score against the present one.
type SortedAdd struct {
	Name      Name           `told:"name"`
	Members   []ScoredMember `told:"members"`
	Condition Condition      `told:"condition"`
	Only      Condition      `told:"only"`
	Reply     SortedReply    `told:"reply"`
}

// Kind implements Op.
func (SortedAdd) Kind() Kind { return KindSortedAdd }

// ReadOnly implements Op.
func (SortedAdd) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedAdd) Bytes() (bytes int) {
	for i := range o.Members {
		bytes += 15 + len(o.Members[i].Member)
	}
	return bytes
}

func (o SortedAdd) elements() (elements [][]byte, _ int64) {
	for _, each := range o.Members {
		elements = append(elements, each.Member)
	}
	return elements, 0
}

func (o SortedAdd) event() string {
	if o.Reply == SortedReplyScore {
		return "zzincr"
	}
	return "zzadd"
}

func (o *SortedAdd) code(c *coder) {
	c.name(&o.Name)
	list(c, &o.Members, func(c *coder, m *ScoredMember) { c.score(&m.Score); c.Data(&m.Member) })
	c.condition(&o.Condition)
	c.condition(&o.Only)
	c.Byte((*byte)(&o.Reply), byte(SortedReplyScore))
}

// SortedBy says what a span is counted in.
type SortedBy uint8

// The measures.
const (
	ByRank  SortedBy = 0 // places, counted from the end when negative
	ByScore SortedBy = 1
	ByBytes SortedBy = 2 // the members' bytes, which says something only among equal scores (BYLEX)
)

// Bound is one end of a span.
type Bound struct {
	Rank  int64  `told:"rank"`
	Score Score  `told:"score"`
	Bytes []byte `told:"bytes"`
	// Beyond makes ByBytes end before (-1) or behind (1) all members.
	Beyond int64 `told:"beyond"`
	Open   bool  `told:"open"` // the bound itself is not meant
}

func (c *coder) bound(b *Bound) {
	c.Int(&b.Rank)
	c.score(&b.Score)
	c.Data(&b.Bytes)
	c.Int(&b.Beyond)
	c.Bool(&b.Open)
}

// Span is a part of a sorted set: from Min to Max, in this order or with Reverse in the other, less
// the first Offset members, and at most Count, unless that is negative.
type Span struct {
	By      SortedBy `told:"by"`
	Min     Bound    `told:"min"`
	Max     Bound    `told:"max"`
	Reverse bool     `told:"reverse"`
	Offset  int64    `told:"offset"`
	Count   int64    `told:"count"`
}

func (c *coder) span(s *Span) {
	c.Byte((*byte)(&s.By), byte(ByBytes))
	c.bound(&s.Min)
	c.bound(&s.Max)
	c.Bool(&s.Reverse)
	c.Int(&s.Offset)
	c.Int(&s.Count)
}

func (s Span) bytes() int { return 60 + len(s.Min.Bytes) + len(s.Max.Bytes) }

// SortedRange reads a span (ZRANGE and its relatives), or with Counted its length (ZCOUNT,
// ZLEXCOUNT).
type SortedRange struct {
	Name    Name `told:"name"`
	Span    Span `told:"span"`
	Scores  bool `told:"-"`
	Counted bool `told:"-"`
}

// Kind implements Op.
func (SortedRange) Kind() Kind { return KindSortedRange }

// ReadOnly implements Op.
func (SortedRange) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o SortedRange) Bytes() int { return o.Span.bytes() }

func (o *SortedRange) code(c *coder) {
	c.name(&o.Name)
	c.span(&o.Span)
	c.Bool(&o.Scores)
	c.Bool(&o.Counted)
}

// SortedRank answers a member's place, or nil (ZRANK, ZREVRANK); with Score [place, score].
type SortedRank struct {
	Name    Name   `told:"name"`
	Member  []byte `told:"member"`
	Reverse bool   `told:"reverse"`
	Score   bool   `told:"-"`
}

// Kind implements Op.
func (SortedRank) Kind() Kind { return KindSortedRank }

// ReadOnly implements Op.
func (SortedRank) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o SortedRank) Bytes() int { return len(o.Member) }

func (o SortedRank) elements() ([][]byte, int64) { return [][]byte{o.Member}, 0 }

func (o *SortedRank) code(c *coder) {
	c.name(&o.Name)
	c.Data(&o.Member)
	c.Bool(&o.Reverse)
	c.Bool(&o.Score)
}

// SortedCut takes a span out and counts it (ZREMRANGEBYSCORE and its like).
type SortedCut struct {
	Name Name `told:"name"`
	Span Span `told:"span"`
}

// Kind implements Op.
func (SortedCut) Kind() Kind { return KindSortedCut }

// ReadOnly implements Op.
func (SortedCut) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedCut) Bytes() int { return o.Span.bytes() }

func (o SortedCut) event() string {
	return [...]string{"zzremrangebyrank", "zzremrangebyscore", "zzremrangebylex"}[o.Span.By]
}

func (o *SortedCut) code(c *coder) { c.name(&o.Name); c.span(&o.Span) }

// SortedStore replaces a name by a span of a sorted set, and counts it (ZRANGESTORE).
type SortedStore struct {
	To   Name `told:"to"`
	From Name `told:"from"`
	Span Span `told:"span"`
}

// Kind implements Op.
func (SortedStore) Kind() Kind { return KindSortedStore }

// ReadOnly implements Op.
func (SortedStore) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedStore) Bytes() int { return o.Span.bytes() }

func (o *SortedStore) code(c *coder) { c.name(&o.To); c.name(&o.From); c.span(&o.Span) }

// SortedPop takes the members with the lowest scores, or with Max the highest, from the first of
// the sorted sets that has some (ZPOPMIN, ZMPOP, BZPOPMIN).
type SortedPop struct {
	Names []Name   `told:"names"`
	Max   bool     `told:"max"`
	Count int64    `told:"count"`
	Reply PopReply `told:"-"`
}

// Kind implements Op.
func (SortedPop) Kind() Kind { return KindSortedPop }

// ReadOnly implements Op.
func (SortedPop) ReadOnly() bool { return false }

func (o SortedPop) elements() ([][]byte, int64) { return nil, o.Count }

func (o SortedPop) event() string {
	if o.Max {
		return "zzpopmax"
	}
	return "zzpopmin"
}

func (o *SortedPop) code(c *coder) {
	c.names(&o.Names)
	c.Bool(&o.Max)
	c.Int(&o.Count)
	c.Byte((*byte)(&o.Reply), byte(PopNamed))
}

func init() {
	introduce(versions.Collections, "sorted_add", one(func(o SortedAdd) Name { return o.Name }), takes,
		point, elementEventBy(SortedAdd.event))
	introduce(versions.Collections, "sorted_range", one(func(o SortedRange) Name { return o.Name }),
		keeps, rangeRead, noEvents)
	introduce(versions.Collections, "sorted_rank", one(func(o SortedRank) Name { return o.Name }),
		keeps, point, noEvents)
	introduce(versions.Collections, "sorted_cut", one(func(o SortedCut) Name { return o.Name }), takes,
		point, elementEventBy(SortedCut.event))
	introduce(versions.Collections, "sorted_store",
		several(func(o SortedStore) []Name { return []Name{o.To, o.From} }), replaces, point,
		keyEvent("zzrangestore"))
	introduce(versions.Collections, "sorted_pop", several(func(o SortedPop) []Name { return o.Names }),
		takes, point, elementEventBy(SortedPop.event))
}
