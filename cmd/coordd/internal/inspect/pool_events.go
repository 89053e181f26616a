package inspect

import "github.com/coordd/coordd/fsm"

// poolEvent describes a pool event: the pool, and its new version, partition or worker.
func poolEvent(event fsm.Event) Fields {
	fields := Fields{{"pool", Text(event.Name.Key)}}
	if event.Version != 0 {
		fields = append(fields, Field{"version", event.Version})
	}
	if event.Type == fsm.EventPoolPartition {
		fields = append(fields, Field{"partition", event.Partition})
	}
	if event.Holder != "" {
		fields = append(fields, Field{"worker", Text(event.Holder)})
	}
	return fields
}
