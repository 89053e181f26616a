package resp

import "runtime/metrics"

// memoryUse is the memory of the process, in bytes.
type memoryUse struct {
	objects uint64 // on the heap, garbage included
	heap    uint64 // that the heap has had at most
	total   uint64 // taken from the system
}

// readMemoryUse does not stop the process, as runtime.ReadMemStats would for every INFO.
func readMemoryUse() memoryUse {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	use := memoryUse{total: samples[0].Value.Uint64(), objects: samples[1].Value.Uint64()}
	for _, part := range samples[1:] {
		use.heap += part.Value.Uint64()
	}
	return use
}
