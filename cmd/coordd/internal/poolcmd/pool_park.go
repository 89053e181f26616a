package poolcmd

import (
	"context"
	"fmt"

	"github.com/coordd/coordd/cmd/coordd/internal/table"
)

// parkedView is what --json writes of a partition that was parked or resumed.
type parkedView struct {
	Pool      string `json:"pool"`
	Partition int    `json:"partition"`
	Parked    bool   `json:"parked"`
}

func (r *poolRequest) park(ctx context.Context, words []string) error {
	partition, err := parsePartition(words[1])
	if err != nil {
		return err
	}
	if _, err := r.do(ctx, "POOL.PARK", words[0], words[1], "REASON", r.reason.Value); err != nil {
		return err
	}
	return r.Show(parkedView{Pool: words[0], Partition: partition, Parked: true}, func() string {
		return fmt.Sprintf("partition %d of %s is parked; requests for its keys fail until you "+
			"resume it\n", partition, table.Printable(words[0]))
	})
}

func (r *poolRequest) resume(ctx context.Context, words []string) error {
	partition, err := parsePartition(words[1])
	if err != nil {
		return err
	}
	if _, err := r.do(ctx, "POOL.RESUME", words[0], words[1]); err != nil {
		return err
	}
	return r.Show(parkedView{Pool: words[0], Partition: partition}, func() string {
		return fmt.Sprintf("partition %d of %s is resumed\n", partition, table.Printable(words[0]))
	})
}
