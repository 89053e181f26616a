package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
)

// addMoves asks the first ready node for the moves. A cluster that has none, or cannot tell, adds
// nothing.
func addMoves(ctx context.Context, where *remote.Flags, answers []nodeAnswer) {
	at := slices.IndexFunc(answers, func(a nodeAnswer) bool {
		return a.Status != nil && a.Status.Ready
	})
	if at < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, remote.AnswerTimeout)
	defer cancel()
	one := *where
	one.Endpoints.Values = []string{answers[at].Endpoint}
	if reply, err := one.Do(ctx, "MOVE.INFO"); err == nil {
		answers[at].Moves = move.ParseRecords(reply)
	}
}

func moveLines(answers []nodeAnswer) (text string) {
	for _, answer := range answers {
		for _, record := range answer.Moves {
			text += fmt.Sprintf("move %[1]s: %[2]s; see coordd move status %[1]s\n",
				record.Name, record.State())
		}
	}
	return text
}
