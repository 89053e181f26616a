package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/coordd/coordd/internal/process"
	"github.com/coordd/coordd/test/load/traffic"
)

// generator is the process that puts on a load.
type generator struct {
	process *process.Process
	orders  *os.File
	ready   chan struct{}
	heard   chan struct{}
	report  chan *traffic.Report
}

// startGenerator starts it; it prepares the load and waits.
func startGenerator(group *process.Group, plan traffic.Plan) (*generator, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	argument, err := json.Marshal(plan)
	if err != nil {
		return nil, err
	}
	input, orders, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer input.Close()
	g := &generator{orders: orders, ready: make(chan struct{}), report: make(chan *traffic.Report, 1)}
	g.heard = make(chan struct{}, 1)
	g.process, err = group.Start(process.Spec{Name: "load", Path: program,
		Args: []string{generatorHelper, string(argument)}, Stdin: input, Stdout: process.Lines(g.take)})
	if err != nil {
		orders.Close()
		return nil, err
	}
	return g, nil
}

func (g *generator) take(line []byte) {
	var message traffic.Message
	if err := json.Unmarshal(bytes.Clone(line), &message); err != nil {
		return // the process then ends without a report, which is noticed
	}
	if message.Ready {
		close(g.ready)
	}
	if message.Heard {
		g.heard <- struct{}{}
	}
	if message.Report != nil {
		g.report <- message.Report
	}
}

// tell gives the process an order. One that has gone is noticed when its report stays away.
func (g *generator) tell(order string) { _, _ = fmt.Fprintln(g.orders, order) }

// announceKill returns when the load knows that a node is killed. A busy load would else see
// connections end before it has read why.
func (g *generator) announceKill(ctx context.Context, node int) {
	g.tell(fmt.Sprint(traffic.Killed, " ", node))
	select {
	case <-g.heard:
	case <-g.process.Exited():
	case <-ctx.Done():
	}
}

// prepared waits until the load is ready to begin.
func (g *generator) prepared(ctx context.Context) error {
	select {
	case <-g.ready:
		return nil
	case <-g.process.Exited():
		return errors.Join(errors.New("the load was not prepared"), g.process.Wait(ctx))
	case <-ctx.Done():
		return fmt.Errorf("the load was not prepared in time: %w", ctx.Err())
	}
}

// finished waits for the report; it is nil when there is none.
func (g *generator) finished(ctx context.Context) *traffic.Report {
	select {
	case report := <-g.report:
		return report
	case <-ctx.Done():
		return nil
	case <-g.process.Exited():
	}
	select {
	case report := <-g.report: // its last line
		return report
	default:
		return nil
	}
}

func (g *generator) close() { g.orders.Close() }
