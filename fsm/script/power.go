package script

import (
	"math"
	"math/big"
)

// math.Pow, math.Exp and math.Log give different bits on different processors, so powers are
// computed with math/big, which uses only integer arithmetic. The result is rounded once, from
// about 110 correct bits. C's pow rounds the other way in about one case in a thousand.

const (
	powerPrecision = 128 // bits
	// seriesTerms makes the rest of both series smaller than 2^-128.
	seriesTerms = 27
	// maxSquaredExponent is the largest integer exponent that is computed by repeated squaring.
	maxSquaredExponent = 2048
)

var ln2 = logSeries(wide(2), 2*seriesTerms)

func wide(number float64) *big.Float {
	return new(big.Float).SetPrec(powerPrecision).SetFloat64(number)
}

// power returns base^exponent, with the special cases of C99.
func (r *runner) power(base, exponent float64) float64 {
	isInteger := exponent == math.Trunc(exponent) // also for the infinities
	size := math.Abs(base)
	var result float64
	switch {
	case exponent == 0 || base == 1:
		return 1
	case math.IsNaN(base) || math.IsNaN(exponent), base < 0 && !isInteger && !math.IsInf(base, 0):
		return math.NaN()
	case size == 1:
		result = 1
	case size == 0 || math.IsInf(size, 0) || math.IsInf(exponent, 0):
		result = outOfRange((size > 1) == (exponent > 0))
	case isInteger && math.Abs(exponent) <= maxSquaredExponent:
		result = r.integerPower(size, int(exponent))
	default:
		r.step(6 * seriesTerms * stepsPerMultiply)
		result = realPower(size, exponent)
	}
	if isOdd := isInteger && exponent/2 != math.Trunc(exponent/2); isOdd && math.Signbit(base) {
		return -result
	}
	return result
}

func outOfRange(tooLarge bool) float64 {
	if tooLarge {
		return math.Inf(1)
	}
	return 0
}

func (r *runner) integerPower(base float64, exponent int) float64 {
	r.step(2 * stepsPerMultiply)
	result, square := wide(1), wide(base)
	for rest := max(exponent, -exponent); rest > 0; rest >>= 1 {
		r.step(stepsPerMultiply)
		if rest&1 == 1 {
			result.Mul(result, square)
		}
		square.Mul(square, square)
	}
	if exponent < 0 {
		result.Quo(wide(1), result)
	}
	rounded, _ := result.Float64()
	return rounded
}

// realPower returns exp(exponent * log(base)) for a positive base.
func realPower(base, exponent float64) float64 {
	mantissa, twos := math.Frexp(base)
	if mantissa < math.Sqrt2/2 {
		mantissa, twos = float64(2*mantissa), twos-1
	}
	// The result is 2^scaled.
	scaled := logSeries(wide(mantissa), seriesTerms)
	scaled.Quo(scaled, ln2).Add(scaled, wide(float64(twos))).Mul(scaled, wide(exponent))
	estimate, _ := scaled.Float64()
	if math.Abs(estimate) > 1100 {
		return outOfRange(estimate > 0)
	}
	whole := math.Round(estimate)
	rest := scaled.Sub(scaled, wide(whole)).Mul(scaled, ln2)
	one, divisor, sum := wide(1), wide(0), wide(1)
	for n := int64(seriesTerms); n > 0; n-- { // the Taylor series of exp(rest)
		sum.Mul(sum, rest).Quo(sum, divisor.SetInt64(n)).Add(sum, one)
	}
	rounded, _ := sum.SetMantExp(sum, int(whole)).Float64()
	return rounded
}

// logSeries returns log(x) as 2 * atanh((x-1) / (x+1)), which converges fast near 1.
func logSeries(x *big.Float, terms int64) *big.Float {
	ratio, square, sum, term, two := wide(1), wide(0), wide(0), wide(0), wide(2)
	ratio.Sub(x, ratio).Quo(ratio, term.Add(x, wide(1)))
	square.Mul(ratio, ratio)
	for n := terms - 1; n >= 0; n-- {
		sum.Mul(sum, square).Add(sum, term.Quo(two, term.SetInt64(2*n+1)))
	}
	return sum.Mul(sum, ratio)
}
