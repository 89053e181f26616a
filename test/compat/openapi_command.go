package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/test/compat/contract"
	"github.com/coordd/coordd/test/compat/foreign"
)

func openapiCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	examples := set.Int("examples", 20, "number of random requests per operation")
	seed := set.Uint("seed", 1, "seed of these requests")
	return func(ctx context.Context, s *setup) error {
		return runOpenAPI(ctx, s, *examples, *seed)
	}
}

func runOpenAPI(ctx context.Context, s *setup, examples int, seed uint) error {
	tools, err := contract.Prepare(ctx, filepath.Join(s.module, "contract"))
	var missing *foreign.Missing
	if errors.As(err, &missing) {
		return fmt.Errorf("%w: %w", errNothingChecked, missing)
	}
	if err != nil {
		return err
	}
	servers, err := s.startOwn(ctx)
	if err != nil {
		return err
	}
	if !servers.IsCoordd {
		return errors.New("only coordd has an HTTP API")
	}
	node := "http://" + servers.Nodes[0].HTTPAddr
	aged, err := contract.Aged(node)
	if err != nil {
		return err
	}
	defer aged.Close()
	count := tally{}
	check := func(what string, body func() error) {
		began := time.Now()
		err := body()
		verdict := "passed"
		if err != nil {
			verdict = "FAILED: " + err.Error()
		}
		s.printf("%-44s %s after %v\n", what, verdict, time.Since(began).Round(time.Second))
		count.add(err == nil)
	}
	check("a client generated for Python takes a lock", func() error {
		return tools.Python(ctx, aged.URL, s.work)
	})
	check("a client generated for Java takes a lock", func() error {
		return tools.Java(ctx, aged.URL, s.work)
	})
	check("requests that the document allows or forbids", func() error {
		cases, err := tools.Fuzz(ctx, node, examples, seed)
		s.printf("%d requests, seed %d\n", cases, seed)
		return err
	})
	return count.end(s)
}
