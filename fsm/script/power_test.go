package script

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

func powerOf(base, exponent float64) float64 {
	return (&runner{budget: Budget{Steps: math.MaxInt32}, toldAt: math.MaxInt32}).power(base, exponent)
}

func TestPowerSpecialCases(t *testing.T) {
	inf := math.Inf(1)
	special := []float64{0, math.Copysign(0, -1), 1, -1, inf, -inf, math.NaN()}
	ordinary := []float64{0.5, -0.5, 2, -2, 3, -3, 1e300, -1e300}
	check := func(base, exponent float64) {
		got, want := powerOf(base, exponent), math.Pow(base, exponent)
		if doubleBits(got) != doubleBits(want) {
			t.Errorf("%v ^ %v = %v, want %v", base, exponent, got, want)
		}
	}
	for _, a := range special {
		for _, b := range append(ordinary, special...) {
			check(a, b)
			check(b, a)
		}
	}
	for _, exponent := range []float64{-1075, -1074, -1023, 1023, 1024, 3001, -3001, 1e300} {
		check(2, exponent)
		check(-2, exponent)
	}
}

// The references are exact: a square root, and a product with enough precision.
func TestPowerIsCorrectlyRounded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		base := math.Float64frombits(1 + random.Uint64N(0x7ff<<52-1))
		if got := powerOf(base, 0.5); got != math.Sqrt(base) {
			t.Fatalf("%v ^ 0.5 = %v, want %v", base, got, math.Sqrt(base))
		}
		base, exponent := 8*random.Float64(), 1+random.IntN(60)
		exact := new(big.Float).SetPrec(53 * 60).SetInt64(1)
		for range exponent {
			exact.Mul(exact, big.NewFloat(base))
		}
		want, _ := exact.Float64()
		squared, series := powerOf(base, float64(exponent)), realPower(base, float64(exponent))
		if squared != want || series != want {
			t.Fatalf("%v ^ %d = %v and %v, want %v", base, exponent, squared, series, want)
		}
	}
}
