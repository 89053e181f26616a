package script

import "math"

func mathFloor(r *runner, line uint32, arguments []value) []value {
	return r.one(numberOf(math.Floor(r.numberArgument(line, "floor", arguments, 0))))
}

func mathCeil(r *runner, line uint32, arguments []value) []value {
	return r.one(numberOf(math.Ceil(r.numberArgument(line, "ceil", arguments, 0))))
}

func mathAbs(r *runner, line uint32, arguments []value) []value {
	return r.one(numberOf(math.Abs(r.numberArgument(line, "abs", arguments, 0))))
}

func mathMax(r *runner, line uint32, arguments []value) []value {
	return extreme(r, line, "max", arguments, func(a, b float64) bool { return a > b })
}

func mathMin(r *runner, line uint32, arguments []value) []value {
	return extreme(r, line, "min", arguments, func(a, b float64) bool { return a < b })
}

func extreme(r *runner, line uint32, function string, arguments []value, better func(a, b float64) bool) []value {
	best := r.numberArgument(line, function, arguments, 0)
	for i := 1; i < len(arguments); i++ {
		if number := r.numberArgument(line, function, arguments, i); better(number, best) {
			best = number
		}
	}
	return r.one(numberOf(best))
}

func mathPow(r *runner, line uint32, arguments []value) []value {
	exponent := r.numberArgument(line, "pow", arguments, 1) // Redis checks the second one first
	return r.one(numberOf(r.power(r.numberArgument(line, "pow", arguments, 0), exponent)))
}

// mathSqrt is the same everywhere, because IEEE 754 requires a correctly rounded square root.
func mathSqrt(r *runner, line uint32, arguments []value) []value {
	return r.one(numberOf(math.Sqrt(r.numberArgument(line, "sqrt", arguments, 0))))
}

// mathFMod has an exact result. math.Mod subtracts once for each bit of the quotient.
func mathFMod(r *runner, line uint32, arguments []value) []value {
	divisor := r.numberArgument(line, "fmod", arguments, 1)
	dividend := r.numberArgument(line, "fmod", arguments, 0)
	_, high := math.Frexp(dividend)
	_, low := math.Frexp(divisor)
	r.step(max(high-low, 0) / 2)
	return r.one(numberOf(math.Mod(dividend, divisor)))
}

func mathModF(r *runner, line uint32, arguments []value) []value {
	number := r.numberArgument(line, "modf", arguments, 0)
	whole, fraction := math.Trunc(number), 0.0
	if !math.IsInf(number, 0) {
		fraction = number - whole
	}
	return append(r.list(2), numberOf(whole), numberOf(math.Copysign(fraction, number)))
}
