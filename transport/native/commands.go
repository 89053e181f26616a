package native

// spec describes one native command. The rows of the table are unkeyed, so that the compiler
// requires every column.
type spec struct {
	minArgs int                          // including the command name
	role    role                         // the least privileged role that may run it
	effect  effect                       // for quotas and the state size limit
	names   func(argv [][]byte) [][]byte // the lock, election and pool names in its arguments
	parse   parser                       // nil if the command streams; the listener runs those
}

// role orders users by privilege.
type role int

const (
	roleReader role = iota
	roleUser
	roleOperator
)

// effect says how a command changes the resources of its user.
type effect int

const (
	addsNothing effect = iota // counts only towards the request rate
	givesBack                 // renews or releases, so no quota refuses it
	addsLock                  // and a waiter, with WAIT
	addsSession
	addsPoolState // grows the state, but has no quota of its own
)

// grows reports whether the command is refused while the state is full.
func (e effect) grows() bool { return e != addsNothing && e != givesBack }

// commands lists every native command by its upper-case name.
var commands = map[string]spec{
	"LOCK.ACQUIRE":      {2, roleUser, addsLock, firstName, acquire(Acquire)},
	"LOCK.MACQUIRE":     {4, roleUser, addsLock, listedNames, acquire(AcquireSet)},
	"SEMAPHORE.ACQUIRE": {3, roleUser, addsLock, firstName, acquire(AcquirePermits)},
	"LOCK.AWAIT":        {3, roleUser, addsNothing, firstName, parseAwait},
	"LOCK.RENEW":        {3, roleUser, givesBack, firstName, onLock(Renew)},
	"LOCK.RELEASE":      {3, roleUser, givesBack, firstName, release("LOCK.RELEASE")},
	"LOCK.CANCEL":       {3, roleUser, givesBack, firstName, onLock(Cancel)},
	"LOCK.META":         {4, roleUser, addsNothing, firstName, onLock(Describe)},
	"LOCK.INFO":         {2, roleReader, addsNothing, firstName, onLock(Info)},
	"LOCK.HISTORY":      {2, roleReader, addsNothing, firstName, parseHistory},
	"LOCK.OVERRUNS":     {1, roleReader, addsNothing, noNames, parseOverruns},
	"LOCK.LIST":         {1, roleReader, addsNothing, noNames, parseLockList},
	"LOCK.INSPECT":      {2, roleReader, addsNothing, firstName, parseInspect},
	"LOCK.TOP":          {1, roleReader, addsNothing, noNames, parseTop},
	"LOCK.FORCE":        {4, roleOperator, addsNothing, firstName, parseForce},
	"FENCE.CHECK":       {3, roleReader, addsNothing, pairedNames, onLock(Check)},

	"ELECTION.CAMPAIGN":   {2, roleUser, addsLock, firstName, acquire(Campaign)},
	"ELECTION.LEADER":     {2, roleReader, addsNothing, firstName, onLock(Leader)},
	"ELECTION.CANDIDATES": {2, roleReader, addsNothing, firstName, parseCandidates},
	"ELECTION.PROCLAIM":   {5, roleUser, addsNothing, firstName, onLock(Proclaim)},
	"ELECTION.RESIGN":     {3, roleUser, givesBack, firstName, release("ELECTION.RESIGN")},
	"ELECTION.TRANSFER":   {5, roleUser, addsNothing, firstName, onLock(Transfer)},

	"SESSION.OPEN":  {1, roleUser, addsSession, noNames, parseOpen},
	"SESSION.RENEW": {3, roleUser, givesBack, noNames, parseRenew},
	"SESSION.CLOSE": {3, roleUser, givesBack, noNames, parseClose},
	"SESSION.LIST":  {1, roleReader, addsNothing, noNames, parseSessionList},
	"SESSION.INFO":  {2, roleReader, addsNothing, noNames, parseSessionInfo},
	"SESSION.KILL":  {4, roleOperator, addsNothing, noNames, parseKill},

	"EVENTS.READ":      {2, roleReader, addsNothing, noNames, parseEventsRead},
	"EVENTS.SUBSCRIBE": {2, roleReader, addsNothing, noNames, nil},

	"COORDD.NODES":    {1, roleReader, addsNothing, noNames, parseNodes},
	"COORDD.RATES":    {1, roleReader, addsNothing, noNames, parseRates},
	"COORDD.METRICS":  {1, roleReader, addsNothing, noNames, parseMetrics},
	"COORDD.WHOAMI":   {1, roleReader, addsNothing, noNames, parseWhoAmI},
	"COORDD.TRANSFER": {1, roleOperator, addsNothing, noNames, parseTransfer},

	"MOVE.CREATE": {5, roleOperator, addsNothing, noNames, parseMoveCreate},
	"MOVE.INFO":   {1, roleReader, addsNothing, noNames, parseVisibleMoves},
	"MOVE.BEGIN":  {2, roleOperator, addsNothing, noNames, plain(parseMoveBegin)},
	"MOVE.PUT":    {6, roleOperator, addsNothing, movedKey, parseMovePut},
	"MOVE.FLIP":   {5, roleOperator, addsNothing, noNames, plain(parseMoveFlip)},
	"MOVE.STAGE":  {3, roleOperator, addsNothing, noNames, parseMoveStage},
	"MOVE.TAKE":   {4, roleOperator, addsNothing, noNames, plain(parseMoveTake)},
	"MOVE.DELETE": {3, roleOperator, addsNothing, noNames, plain(parseMoveDelete)},

	"POOL.CREATE":     {2, roleUser, addsPoolState, firstName, parseCreatePool},
	"POOL.ALTER":      {2, roleOperator, addsNothing, firstName, onPool(AlterPool, "changed a pool")},
	"POOL.DELETE":     {3, roleOperator, addsNothing, firstName, onPool(DeletePool, "deleted a pool")},
	"POOL.LIST":       {1, roleReader, addsNothing, noNames, parsePoolList},
	"POOL.INFO":       {2, roleReader, addsNothing, firstName, plain(PoolInfo)},
	"POOL.EXPLAIN":    {3, roleReader, addsNothing, firstName, plain(ExplainKey)},
	"POOL.OWNER":      {3, roleReader, addsNothing, firstName, parseOwner},
	"POOL.PIN":        {4, roleOperator, addsNothing, firstName, parsePin},
	"POOL.EVICT":      {3, roleOperator, addsNothing, firstName, parseEvict},
	"POOL.JOIN":       {6, roleUser, addsPoolState, firstName, plain(JoinPool)},
	"POOL.LEAVE":      {6, roleUser, givesBack, firstName, plain(LeavePool)},
	"POOL.ACK":        {8, roleUser, givesBack, firstName, plain(AcknowledgePartitions)},
	"POOL.READY":      {8, roleUser, givesBack, firstName, plain(readyPartitions)},
	"POOL.REPORT":     {8, roleUser, addsNothing, firstName, plain(reportLoads)},
	"POOL.ASSIGNMENT": {6, roleReader, addsNothing, firstName, plain(Assignment)},
	"POOL.TABLE":      {2, roleReader, addsNothing, firstName, parsePoolTable},
	"POOL.WATCH":      {2, roleReader, addsNothing, firstName, nil},
	"POOL.UNWATCH":    {1, roleReader, addsNothing, firstName, nil},
}

// Known reports whether [Service.Read] accepts the upper-case command name.
func Known(name string) bool { return commands[name].parse != nil }

// Looks reports whether the upper-case name is a Known read-only command, which readers may run.
func Looks(name string) bool { return Known(name) && commands[name].role == roleReader }

// ForOperators reports whether only operators may run the command with the upper-case name.
func ForOperators(name string) bool { return commands[name].role == roleOperator }

// NamesIn returns the lock, election and pool names in the arguments of the command with the
// upper-case name. argv must have the command's minimum length.
func NamesIn(name string, argv [][]byte) (names [][]byte) {
	if row, found := commands[name]; found {
		return row.names(argv)
	}
	return nil
}

// DemandOf returns what the command with the upper-case name may add to its user's usage.
func DemandOf(name string, argv [][]byte) Demand {
	demand := Demand{Requests: 1}
	switch commands[name].effect {
	case givesBack:
		return Demand{}
	case addsSession:
		demand.Sessions = 1
	case addsLock:
		demand.Locks = 1
		for i, argument := range argv[1:] {
			if is(argument, "wait") && i+2 < len(argv) && string(argv[i+2]) != "0" {
				demand.Waiters = 1
			}
		}
	}
	return demand
}

func noNames([][]byte) [][]byte { return nil }

func firstName(argv [][]byte) [][]byte {
	if len(argv) < 2 {
		return nil
	}
	return argv[1:2]
}

// listedNames returns the names that follow their count.
func listedNames(argv [][]byte) [][]byte {
	names, _ := CountedNames(argv)
	return names
}

// pairedNames returns the names of NAME TOKEN pairs.
func pairedNames(argv [][]byte) (names [][]byte) {
	for i := 1; i < len(argv); i += 2 {
		names = append(names, argv[i])
	}
	return names
}
