package nocopy

import "unsafe"

// String returns data as a string without copying it. The bytes must never change afterwards.
func String(data []byte) string { return unsafe.String(unsafe.SliceData(data), len(data)) }

// Interface returns an interface value that holds *value without copying it, so *value must not
// change while the result is in use. model must be an interface value with the dynamic type T, and
// T must be larger than a pointer, because Go stores such values indirectly.
func Interface[I, T any](model I, value *T) I {
	words := (*[2]unsafe.Pointer)(unsafe.Pointer(&model))
	words[1] = unsafe.Pointer(value)
	return model
}
