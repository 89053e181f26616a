package membership

import (
	"slices"

	"github.com/coordd/coordd/transport/peer"
)

// Health is what a node says of itself.
type Health struct {
	// Ready means that the node keeps up with its leader.
	Ready bool
	// Stopping means that the node waits to be released. It lasts until the process ends.
	Stopping bool
	// AwaitsSpare means that a stopping voter also waits for a spare to appear.
	AwaitsSpare bool
	// Wanted is the node's setting voters, or 0 without it.
	Wanted int
	// VotersDigest is Servers.VotersDigest of its newest configuration.
	VotersDigest uint64
	// PastChecked means that the node has compared its data directory with the asker's record of it.
	PastChecked bool
	// Orphaned means that it has known no leader for longer than an election takes.
	Orphaned bool
	// Committed is the highest index that it knows to be committed.
	Committed uint64
	// Leads means that the node serves as the leader. Only then is MayStop set, as in Consent.
	Leads   bool
	MayStop []peer.NodeID
}

// memberState is what the leader knows of a member.
type memberState struct {
	peer.Target
	// Health is the last answer, except that a member that does not respond is not Ready.
	Health
	voter, leader bool
	// current means that the member has stored the leader's list of voters.
	current bool
	// silent and lost mean that it has not responded, or has not been ready, for GoneTimeout.
	silent, lost bool
	// passedOver means that a step which relied on the member has failed a moment ago.
	passedOver bool
}

func (s memberState) usable() bool { return s.Ready && !s.Stopping }

// action is a change of the voters or of the leader.
type action string

const (
	actionNone     action = ""
	actionPromote  action = "promote"
	actionDemote   action = "demote"
	actionTransfer action = "transfer leadership"
)

// step is an action and the member that it applies to.
type step struct {
	action action
	member peer.Target
	// successor is the member that the step relies on to take a vote or the leadership, if any.
	successor peer.Target
}

// Consent lists the members that have nothing to wait for.
type Consent struct {
	// MayStop lists stopping members, and MayServe those that may become ready for the first time.
	MayStop, MayServe []peer.NodeID
}

// plan is the result of decide.
type plan struct {
	step    step
	remove  []peer.Target
	consent Consent
}

// decide implements the table in DESIGN.md. The members are in the order in which they were added,
// and one of them is the leader. It has no state, reads no clock and sends nothing.
func decide(members []memberState) (p plan) {
	var voters, others []memberState
	for _, s := range members {
		if s.voter {
			voters = append(voters, s)
			continue
		}
		others = append(others, s)
		if s.silent {
			p.remove = append(p.remove, s.Target)
		}
	}
	// A voter that lacks a promotion refuses its vote to the promoted node, and the leader that
	// could tell it may not return.
	if slices.ContainsFunc(voters, func(s memberState) bool { return !s.current && !s.lost }) {
		return p
	}
	wanted := wantedVoters(voters)
	p.step, p.consent = nextStep(voters, others, wanted), consent(voters, others, wanted)
	return p
}

// wantedVoters returns the largest setting among the voters that stay, or else among all. It does
// not depend on which of them leads, so a change of the leader undoes no step.
func wantedVoters(voters []memberState) int {
	var staying, all int
	for _, s := range voters {
		all = max(all, s.Wanted)
		if !s.Stopping && !s.lost {
			staying = max(staying, s.Wanted)
		}
	}
	if staying == 0 {
		return all
	}
	return staying
}

func nextStep(voters, others []memberState, wanted int) step {
	if len(voters) > wanted {
		return shrink(voters)
	}
	spare, hasSpare := firstUsable(others) // the oldest is the least likely to crash in a loop
	lost, hasLost := first(voters, func(s memberState) bool { return s.lost && !s.leader })
	_, hasStopping := first(voters, func(s memberState) bool { return s.Stopping })
	_, hasUnready := first(voters, func(s memberState) bool { return !s.Ready })
	switch {
	case !hasSpare:
	case hasLost && len(voters)%2 == 1: // first, because a promotion would raise the quorum
		return step{actionDemote, lost.Target, spare.Target}
	case len(voters) < wanted:
		return step{actionPromote, spare.Target, spare.Target}
	case hasStopping && !hasUnready: // first, because four running voters survive a crash
		return step{actionPromote, spare.Target, spare.Target}
	}
	return step{}
}

// shrink returns the step for a cluster with too many voters.
func shrink(voters []memberState) step {
	newestFirst := slices.Clone(voters)
	slices.Reverse(newestFirst)
	if lost, ok := first(voters, func(s memberState) bool { return s.lost && !s.leader }); ok {
		return step{action: actionDemote, member: lost.Target}
	}
	// Until an unready voter is ready or lost, the cluster may need each of the others.
	if slices.ContainsFunc(voters, func(s memberState) bool { return !s.Ready && !s.Stopping }) {
		return step{}
	}
	extra, _ := first(newestFirst,
		func(s memberState) bool { return s.Stopping && !s.leader && !s.Ready },
		func(s memberState) bool { return s.Stopping && !s.leader },
		func(s memberState) bool { return s.Stopping },
		func(s memberState) bool { return !s.leader })
	if !extra.leader {
		return step{action: actionDemote, member: extra.Target}
	}
	successor, _ := firstUsable(newestFirst) // the newest is the least likely to be stopped next
	return step{actionTransfer, successor.Target, successor.Target}
}

func consent(voters, others []memberState, wanted int) (c Consent) {
	_, spareExists := first(others, func(s memberState) bool { return !s.Stopping && !s.silent })
	filled := 0
	for _, s := range voters {
		if s.usable() {
			filled++
		}
		switch {
		case !s.Stopping:
			c.MayServe = append(c.MayServe, s.NodeID)
		case !spareExists && !s.AwaitsSpare && len(voters) <= wanted:
			c.MayStop = append(c.MayStop, s.NodeID)
		}
	}
	for _, s := range others {
		switch {
		case s.Stopping:
			c.MayStop = append(c.MayStop, s.NodeID)
		case filled >= wanted:
			c.MayServe = append(c.MayServe, s.NodeID)
		}
	}
	return c
}

// firstUsable prefers a member with the setting, which continues the work if it comes to lead. A
// member that is ready but always too far behind must not keep the others from their turn.
func firstUsable(members []memberState) (memberState, bool) {
	return first(members,
		func(s memberState) bool { return s.usable() && s.Wanted > 0 && !s.passedOver },
		func(s memberState) bool { return s.usable() && s.Wanted > 0 }, memberState.usable)
}

// first returns the first member that passes the first test that any member passes.
func first(members []memberState, tests ...func(memberState) bool) (memberState, bool) {
	for _, test := range tests {
		if i := slices.IndexFunc(members, test); i >= 0 {
			return members[i], true
		}
	}
	return memberState{}, false
}
