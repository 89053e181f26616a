package fsm

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/internal/canonical"
)

// scoreOf returns the score of a sorted set member, which is stored as its eight-byte value.
func scoreOf(record memberRecord) float64 {
	return math.Float64frombits(binary.BigEndian.Uint64(record.value))
}

func scoreValue(score float64) []byte {
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(score))
}

func codeScore(c *canonical.Coder, score *float64) {
	bits := math.Float64bits(*score)
	c.Uint(&bits)
	if !c.Writing {
		*score = math.Float64frombits(bits)
	}
}

// lowestScore returns a key that precedes all members of a sorted set.
func lowestScore(collection uint64) scoreKey {
	return scoreKey{collection: collection, score: math.Inf(-1)}
}

// formatScore formats a score as Redis 7.2 and later do: integers in full, and other numbers with
// the fewest digits that identify them.
func formatScore(score float64) string {
	const exact = 1 << 62
	switch {
	case math.IsInf(score, 1):
		return "inf"
	case math.IsInf(score, -1):
		return "-inf"
	case score == 0 && math.Signbit(score):
		return "-0"
	case score == math.Trunc(score) && math.Abs(score) < exact:
		return strconv.FormatInt(int64(score), 10)
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(math.Abs(score), 'e', -1, 64), "e")
	digits := strings.Replace(mantissa, ".", "", 1)
	point, _ := strconv.Atoi(exponent) // the decimal exponent
	text := formatDigits(digits, point)
	if score < 0 {
		return "-" + text
	}
	return text
}

func formatDigits(digits string, point int) string {
	fraction := len(digits) - 1 - point // digits after the decimal point
	size := max(point, -point)
	switch {
	case fraction <= 0 && size < len(digits)+7:
		return digits + strings.Repeat("0", -fraction)
	case fraction > 0 && (fraction < 7 || size < 4) && point < 0:
		return "0." + strings.Repeat("0", -point-1) + digits
	case fraction > 0 && (fraction < 7 || size < 4):
		return digits[:point+1] + "." + digits[point+1:]
	}
	sign := "+"
	if point < 0 {
		sign = "-"
	}
	if len(digits) > 1 {
		digits = digits[:1] + "." + digits[1:]
	}
	return digits + "e" + sign + strconv.Itoa(size)
}
