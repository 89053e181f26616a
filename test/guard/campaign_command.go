package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/coordd/coordd/test/guard/campaign"
	"github.com/coordd/coordd/test/guard/servers"
)

// The number of histories per resource, by default and with --short.
const (
	longCampaign  = 10000
	shortCampaign = 500
)

func campaignCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	histories := set.Int("histories", longCampaign, "number of histories per resource")
	short := set.Bool(
		"short",
		false,
		fmt.Sprintf("run %d histories per resource, as in CI", shortCampaign),
	)
	names := set.String(
		"resources",
		strings.Join(campaign.Resources, ","),
		"comma-separated list of resources",
	)
	untilFault := set.Bool("until-fault", false, "stop at the first faulty history")
	seed := set.Uint64("seed", 1, "seed for the faults; thread timing is not reproducible")
	omissions := set.Bool(
		"omissions",
		false,
		"remove the guards' rules, one at a time, and expect each campaign to fail",
	)
	return func(ctx context.Context, s *setup) error {
		if *short {
			*histories = shortCampaign
		}
		if *histories < 1 {
			return fmt.Errorf("--histories must be at least 1, not %d; %w", *histories, errUsage)
		}
		if *omissions {
			return s.omit(ctx, strings.Split(*names, ","))
		}
		var reports []campaign.Report
		passed := true
		for _, name := range strings.Split(*names, ",") {
			report, err := campaign.Run(ctx, name, campaign.Options{
				Histories: *histories, UntilFault: *untilFault, Seed: *seed, Group: s.group, Folder: s.work,
			})
			var missing *servers.Missing
			if errors.As(err, &missing) {
				s.printf("%s is skipped: %v\n", name, missing)
				continue
			}
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			passed = passed && report.Passed()
			reports = append(reports, report)
			s.printf("%s\n", summary(report))
		}
		return s.report(reports, passed && len(reports) > 0)
	}
}

func summary(r campaign.Report) string {
	verdict := "PASSED"
	if !r.Passed() {
		verdict = "FAILED"
	}
	text := fmt.Sprintf(
		"%s  %s: %d histories in %.0f s, %d holders stopped, "+
			"%d writes accepted, %d stale ones refused, %d histories faulty",
		verdict,
		r.Resource,
		r.Histories,
		r.Seconds,
		r.Stopped,
		r.Accepted,
		r.Refused,
		r.Faulty,
	)
	for _, fault := range r.Faults {
		text += "\n        " + fault
	}
	return text
}

// omit runs a campaign for each omission.
func (s *setup) omit(ctx context.Context, names []string) error {
	table := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	detected := true
	const traversable = 0o711 // database servers run in it as another user
	if err := os.Chmod(s.work, traversable); err != nil {
		return err
	}
	var reports []campaign.Report
	for i, omission := range campaign.Omissions {
		if !strings.Contains(","+strings.Join(names, ",")+",", ","+omission.Resource+",") {
			continue
		}
		folder := filepath.Join(s.work, fmt.Sprintf("omission%d", i))
		if err := os.MkdirAll(folder, traversable); err != nil {
			return err
		}
		report, err := omission.Try(ctx, filepath.Join("..", ".."), folder, longCampaign)
		if err != nil {
			return err
		}
		verdict := "noticed"
		if report.Faulty == 0 {
			verdict, detected = "NOT NOTICED", false
		}
		first := ""
		if len(report.Faults) > 0 {
			first = report.Faults[0]
		}
		reports = append(reports, report)
		fmt.Fprintf(table, "%s\t%s\t%s\tafter %d histories\t%s\n",
			verdict, omission.Resource, omission.Rule, report.Histories, first)
		if err := table.Flush(); err != nil {
			return err
		}
	}
	return s.report(reports, detected)
}
