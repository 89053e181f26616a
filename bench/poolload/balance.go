package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
)

const (
	zipfKeys          = 100_000
	requestsPerReport = 1000 // for the mean worker
	phaseIntervals    = 30   // to converge, and then again under steady load
)

var (
	reportInterval = flag.Duration("report", time.Second,
		"balance: the report interval; a longer one needs fewer requests per second")
	onlyWorkers = flag.Int("workers", 0, "balance: measure only this many workers, not 8 and 50")
)

// measureBalance sends requests for Zipf-distributed keys to pools that balance by load.
func measureBalance(ctx context.Context, endpoints []string) error {
	fmt.Print("| workers | Zipf exponent | hottest partition | busiest worker by count | by load | " +
		"partitions moved | moved afterwards |\n| --- | --- | --- | --- | --- | --- | --- |\n")
	sizes := []int{8, 50}
	if *onlyWorkers > 0 {
		sizes = []int{*onlyWorkers}
	}
	for _, workers := range sizes {
		for _, exponent := range []float64{1.01, 1.2} {
			if err := balanceOnce(ctx, endpoints, workers, exponent); err != nil {
				return err
			}
		}
	}
	return nil
}

func balanceOnce(ctx context.Context, endpoints []string, workers int, exponent float64) error {
	f, err := newFleet(ctx, endpoints, fmt.Sprint("zipf-", workers, "-", exponent),
		client.PoolSettings{Balance: client.BalanceLoad, Report: *reportInterval})
	if err != nil {
		return err
	}
	defer f.close()
	if _, err := f.join(ctx, 1, workers, 0); err != nil {
		return err
	}
	if err := f.settle(ctx); err != nil {
		return err
	}
	var initial []string // the owners by count
	for partition := range f.router.Partitions() {
		initial = append(initial, f.router.At(partition).Owner.ID)
	}
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), exponent, 10, zipfKeys-1)
	converging, err := f.sendZipf(ctx, zipf, workers)
	if err != nil {
		return err
	}
	steady, err := f.sendZipf(ctx, zipf, workers)
	if err != nil {
		return err
	}
	byCount, total := map[string]int64{}, int64(0)
	for partition, requests := range steady.byPartition {
		byCount[initial[partition]] += requests
		total += requests
	}
	ofMean := func(requests int64) float64 {
		return float64(requests) * float64(workers) / float64(total)
	}
	fmt.Printf("| %d | %v | %.2f | %.2f | %.2f | %d | %d |\n", workers, exponent,
		ofMean(slices.Max(steady.byPartition)), ofMean(slices.Max(slices.Collect(maps.Values(byCount)))),
		ofMean(slices.Max(steady.byWorker)), converging.moves, steady.moves)
	return nil
}

// phase is what happened while sendZipf ran.
type phase struct {
	byPartition []int64 // requests sent
	byWorker    []int64 // requests served
	moves       int64
}

// sendZipf sends requests for phaseIntervals report intervals. Requests that wait for a hand-over
// do not delay those of later ticks.
func (f *fleet) sendZipf(ctx context.Context, zipf *rand.Zipf, workers int) (phase, error) {
	const ticks = 100 // per report interval
	p := phase{byPartition: make([]int64, f.router.Partitions())}
	grants := f.grants.Load()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var running sync.WaitGroup
	begun := time.Now()
	for tick := time.Duration(0); tick < phaseIntervals*ticks && ctx.Err() == nil; tick++ {
		time.Sleep(time.Until(begun.Add(*reportInterval * tick / ticks)))
		keys := make([]string, workers*requestsPerReport/ticks)
		for i := range keys {
			keys[i] = fmt.Sprint("key-", zipf.Uint64())
			p.byPartition[f.router.Partition(keys[i])]++
		}
		running.Go(func() {
			for _, key := range keys {
				if err := f.request(ctx, key); err != nil {
					fail(err)
				}
			}
		})
	}
	running.Wait()
	for _, w := range f.workers.Range {
		p.byWorker = append(p.byWorker, w.(*worker).served.Swap(0))
	}
	p.moves = f.grants.Load() - grants
	return p, context.Cause(ctx)
}
