package serve

import (
	"errors"
	"math"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"

	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/resources"
)

// auto is the value of --max-state-memory that derives the limit from the available memory.
const auto = "auto"

// availableMemory measures the memory once, before the nodes use any. Unless GOMEMLIMIT is set, it
// also sets the garbage collector's limit, so that garbage cannot outgrow that memory.
var availableMemory = sync.OnceValue(func() resources.Memory {
	memory := resources.Available()
	if memory.Bytes > 0 && memory.CollectorLimit() < debug.SetMemoryLimit(-1) &&
		memory.Source != "GOMEMLIMIT" {
		debug.SetMemoryLimit(memory.CollectorLimit())
	}
	return memory
})

// limitResources gives the plan its share of a process with the given number of nodes.
// maxStateMemory is the validated flag value.
func (p *plan) limitResources(maxStateMemory string, nodes int) {
	memory, descriptors := availableMemory(), resources.Descriptors()
	p.connections = resources.ConnectionsWithin(descriptors, nodes)
	p.node.MaxPeerConnections, p.node.MaxGossipConnections = p.connections.Peer, p.connections.Gossip
	if p.connections.Reduced() {
		p.logger.Warn("the limit of open files is low, so the ports accept fewer connections",
			"open_files", descriptors, "redis", p.connections.Redis, "http", p.connections.HTTP,
			"peer", p.connections.Peer, "gossip", p.connections.Gossip)
	}
	p.node.MaxStateMemory = memory.StateLimit(nodes)
	if maxStateMemory != auto {
		p.node.MaxStateMemory, _ = parseMemorySize(maxStateMemory)
	}
	p.logger.Info("state memory limit of this node", "limit", p.node.MaxStateMemory,
		"available", memory.Bytes, "available_by", memory.Source)
}

func declareMaxStateMemory(set *options.Set, value *options.Text) {
	*value = options.Text{Value: auto, Placeholder: "SIZE", Check: checkMaxStateMemory}
	set.Var(value, "max-state-memory", "memory limit of the state, such as 512MiB, or off; at the "+
		"limit, new keys and locks are refused with OOM; auto is about a third of the available memory")
}

func checkMaxStateMemory(text string) error {
	if text == auto {
		return nil
	}
	_, err := parseMemorySize(text)
	return err
}

// parseMemorySize parses a size with the units of GOMEMLIMIT, or off, which is 0.
func parseMemorySize(text string) (int64, error) {
	if text == off {
		return 0, nil
	}
	unit := int64(1)
	for i, suffix := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if number, found := strings.CutSuffix(text, suffix); found {
			text, unit = number, 1<<(10*(i+1))
			break
		}
	}
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < 0 || number > math.MaxInt64/unit || number*unit < 1<<20 {
		return 0, errors.New("it must be auto, off, or a size of at least 1MiB, such as 512MiB or 4GiB")
	}
	return number * unit, nil
}

// byteSize is a flag that takes a number of bytes, or a size with a unit.
type byteSize uint64

// String implements flag.Value.
func (b *byteSize) String() string { return strconv.FormatUint(uint64(*b), 10) }

// Set implements flag.Value.
func (b *byteSize) Set(text string) error {
	if number, err := strconv.ParseUint(text, 0, 64); err == nil {
		*b = byteSize(number)
		return nil
	}
	size, err := parseMemorySize(text)
	if err != nil {
		return errors.New("it must be a number of bytes, or a size of at least 1MiB, such as 512MiB " +
			"or 4GiB")
	}
	*b = byteSize(size)
	return nil
}

// Kind is the placeholder in help.
func (*byteSize) Kind() string { return "SIZE" }
