package trial

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/bench/internal/peertls"
	"github.com/coordd/coordd/bench/internal/version"
	"github.com/coordd/coordd/test/jepsen-lite/document"
)

// The lines of the document between which a comparison stands.
const (
	DocumentBegin = "<!-- comparison: written by jepsen-lite compare --docs -->"
	DocumentEnd   = "<!-- end of the comparison -->"
)

// Document has the measured figures, below the root of the repository.
var Document = filepath.Join("bench", "RESULTS.md")

// Stamp says which run it was.
type Stamp struct {
	Date            time.Time
	Commit, Command string
	Processors      int
	Versions        []string // of the servers, each with its name
	TTL             time.Duration
}

// String implements fmt.Stringer.
func (s Stamp) String() string {
	return fmt.Sprintf("`%s`\n(%s, commit %s, %d processors, TTL %v)\n\n%s", s.Command,
		s.Date.UTC().Format("2 January 2006"), s.Commit, s.Processors, s.TTL,
		version.Line(s.Versions)+peertls.Note)
}

// WriteDocument writes a comparison into the document below the root.
func WriteDocument(root string, stamp Stamp, rows []Row) error {
	text := fmt.Sprintf("\n\n%s\n%s\n%s", stamp, Summary(rows), ClockNotes(rows))
	for _, row := range rows {
		if row.Skipped != "" {
			text += fmt.Sprintf("Skipped: %s for %s, %s.\n\n", row.Fault, row.System, row.Skipped)
		}
	}
	return document.Replace(filepath.Join(root, Document), DocumentBegin, DocumentEnd, text)
}

// Summary has a line for each system, as Markdown: what came of each fault, and then what its guard
// and its log say of all of them.
func Summary(rows []Row) string {
	var systems, faults []string
	cells := map[[2]string]Row{}
	for _, row := range rows {
		systems, faults = appendNew(systems, row.System), appendNew(faults, row.Fault)
		cells[[2]string{row.System, row.Fault}] = row
	}
	var table strings.Builder
	fmt.Fprintf(
		&table,
		"| | %s | stale writes refused, accepted | lost or double grants |\n|%s\n",
		strings.Join(faults, " | "),
		strings.Repeat(" --- |", len(faults)+3),
	)
	for _, system := range systems {
		var total Row
		fmt.Fprintf(&table, "| %s |", system)
		for _, fault := range faults {
			row, there := cells[[2]string{system, fault}]
			switch {
			case !there:
				table.WriteString(" - |")
				continue
			case row.Skipped != "":
				table.WriteString(" skipped |")
				continue
			}
			fmt.Fprintf(&table, " %d, %d |", row.Overlaps, row.Unguarded)
			total.add(row)
		}
		fmt.Fprintf(&table, " %s | %s |\n", total.guardedShort(), total.logged())
	}
	return table.String()
}

func appendNew(list []string, word string) []string {
	if slices.Contains(list, word) {
		return list
	}
	return append(list, word)
}

// add adds what a guard refused and accepted, and what a log says.
func (r *Row) add(other Row) {
	r.HasTokens = r.HasTokens || other.HasTokens
	r.Refused += other.Refused
	r.Accepted += other.Accepted
	if other.Log != nil {
		if r.Log == nil {
			r.Log = &LogFindings{}
		}
		r.Log.Holds += other.Log.Holds
		r.Log.Total += other.Log.Total
		if other.Log.Problem != "" {
			r.Log.Problem = other.Log.Problem
		}
	}
}

func (r Row) guardedShort() string {
	if !r.HasTokens {
		return noTokens
	}
	return fmt.Sprintf("%d, %d", r.Refused, r.Accepted)
}
