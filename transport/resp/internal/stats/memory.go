package stats

import "runtime/metrics"

// Memory is the memory of the process, in bytes.
type Memory struct {
	Objects uint64 // on the heap, including garbage
	Heap    uint64 // peak size of the heap
	Total   uint64 // obtained from the operating system
}

// ReadMemory does not stop the world, unlike runtime.ReadMemStats, so every INFO may call it.
func ReadMemory() Memory {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	memory := Memory{Total: samples[0].Value.Uint64(), Objects: samples[1].Value.Uint64()}
	for _, part := range samples[1:] {
		memory.Heap += part.Value.Uint64()
	}
	return memory
}
