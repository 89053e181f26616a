package inspect

import "github.com/coordd/coordd/fsm/command"

// poolPolicy describes the fields of a policy that an op sets.
func poolPolicy(p command.PoolPolicy, given command.PolicyField) (fields Fields) {
	add := func(field command.PolicyField, name string, value any) {
		if given&field != 0 {
			fields = append(fields, Fields{{name, value}}...)
		}
	}
	add(command.PolicyWarmup, "warmup_ms", p.Warmup)
	add(command.PolicyBalance, "balance", command.PoolBalanceRules[p.Balance])
	add(command.PolicyReport, "report_ms", p.Report)
	add(command.PolicyTolerance, "tolerance", p.Tolerance)
	return fields
}
