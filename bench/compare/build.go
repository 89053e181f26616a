package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/coordd/coordd/bench/compare/trial"
	"github.com/coordd/coordd/bench/compare/wallclock"
	"github.com/coordd/coordd/internal/testkit/localcluster"
)

var errNoCheckout = errors.New(
	"cannot build: this is not a checkout of coordd, or Go is not installed")

// build compiles the required programs from the sources under root into folder.
func (r *request) build(ctx context.Context, root, folder string) error {
	var err error
	if r.plan.Clients, err = os.Executable(); err != nil {
		return err
	}
	programs := []program{
		{&r.plan.Coordd, root, "./cmd/coordd", nil},
		{&r.plan.Rivals, filepath.Join(root, "bench", "compare", "rivals"), ".", nil},
	}
	if r.plan.Etcd == "" && slices.Contains(r.systems, "etcd") {
		programs = append(programs, program{
			&r.plan.Etcd, filepath.Join(root, "bench", "compare", "rivals"), "./etcdserver", nil,
		})
	}
	if clocks := !r.recovery && slices.Contains(r.faults, trial.ClockFault); clocks {
		programs = append(programs, program{
			&r.plan.CoorddFailpoints, root, "./cmd/coordd", []string{"-tags", "failpoints"},
		})
		r.plan.WallClock, err = wallclock.Build(ctx, folder)
		if errors.Is(err, wallclock.ErrCannot) {
			r.plan.NoWallClock, err = err.Error(), nil
		}
		if err != nil {
			return err
		}
	}
	for i, one := range programs {
		fmt.Printf("building %s\n", filepath.Join(one.module, one.folder))
		*one.path = filepath.Join(folder, fmt.Sprintf("program-%d", i+1))
		err := localcluster.BuildProgram(ctx, one.module, one.folder, *one.path, one.arguments...)
		if err != nil {
			return err
		}
	}
	return nil
}

// program is a build target: where to store its path, its module, and its package directory.
type program struct {
	path           *string
	module, folder string
	arguments      []string
}
