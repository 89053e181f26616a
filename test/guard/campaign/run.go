package campaign

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/guard/cloud"
	"github.com/coordd/coordd/test/guard/servers"

	_ "modernc.org/sqlite" // the driver "sqlite"
)

// Options configures a campaign.
type Options struct {
	Histories int
	// UntilFault stops the campaign at the first faulty history.
	UntilFault bool
	Seed       uint64
	Group      *process.Group // owns the server processes
	Folder     string         // holds the servers' data
}

// Report is the result of a campaign on one resource.
type Report struct {
	Resource  string   `json:"resource"`
	Version   string   `json:"version,omitempty"`
	Histories int      `json:"histories"`
	Stopped   int      `json:"holders_stopped"`
	Accepted  int      `json:"writes_accepted"`
	Refused   int      `json:"stale_writes_refused"`
	Faulty    int      `json:"faulty_histories"`
	Faults    []string `json:"faults,omitempty"` // the first few
	Seconds   float64  `json:"seconds"`
}

// Passed reports whether there were no violations, and both accepted and refused writes.
func (r Report) Passed() bool { return r.Faulty == 0 && r.Refused > 0 && r.Accepted > 0 }

// target is a running store on which several workers run histories concurrently.
type target struct {
	version string
	workers int
	steps   int // approximate number of steps per holder
	of      func(worker, number int) (resource, error)
	close   func()
}

// Resources lists the names of the supported resources, in the order in which they run.
var Resources = []string{"postgresql", "mariadb", "mysql", "sqlite", "s3", "dynamodb"}

var targets = map[string]func(context.Context, Options) (*target, error){
	"postgresql": func(ctx context.Context, o Options) (*target, error) {
		server, err := servers.StartPostgreSQL(ctx, o.Group, o.Folder)
		if err != nil {
			return nil, err
		}
		return openServer(ctx, sqlguard.PostgreSQL, "pgx", server.Version,
			servers.PostgreSQLAt(server.Address)+"&idle_in_transaction_session_timeout=250ms", 32)
	},
	"mariadb": func(ctx context.Context, o Options) (*target, error) {
		server, err := servers.StartMariaDB(ctx, o.Group, o.Folder)
		if err != nil {
			return nil, err
		}
		return openServer(ctx, sqlguard.MySQL, "mysql", server.Version,
			servers.MariaDBAt(server.Address)+"&interpolateParams=true&idle_transaction_timeout=1", 48)
	},
	"mysql": func(ctx context.Context, o Options) (*target, error) {
		server, err := servers.StartMySQL(ctx, o.Group, o.Folder)
		if err != nil {
			return nil, err
		}
		return openServer(ctx, sqlguard.MySQL, "mysql", server.Version,
			servers.MariaDBAt(server.Address)+"&interpolateParams=true&wait_timeout=1", 48)
	},
	"sqlite": openSQLite,
	"s3": openCloud(
		&cloud.S3{ConflictEvery: 13},
		5,
		func(at string, base http.RoundTripper) resource { return &bucket{at, base} },
	),
	"dynamodb": openCloud(
		&cloud.DynamoDB{ConflictEvery: 13, ForgetsRequests: true},
		8,
		func(at string, base http.RoundTripper) resource { return &items{at, base} },
	),
}

const sqlSteps = 18

// isolations are the isolation levels that guarded transactions support.
var isolations = []sql.IsolationLevel{
	sql.LevelDefault, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable,
}

// openServer creates the tables. Its target cycles through all methods and isolation levels. The
// last parameter of dsn must be the holders' idle timeout.
func openServer(
	ctx context.Context, dialect sqlguard.Dialect, driver, version, dsn string, workers int,
) (*target, error) {
	admin, err := sql.Open(driver, dsn)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(admin)
	if err := executeAll(ctx, admin, []string{"CREATE DATABASE campaign"}); err != nil {
		return nil, err
	}
	dsn = strings.NewReplacer("/postgres?", "/campaign?", "/mysql?", "/campaign?").Replace(dsn)
	db, err := sql.Open(driver, dsn)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(db)
	if err := createTables(ctx, dialect, db); err != nil {
		return nil, err
	}
	if err := installCall(ctx, dialect, db); err != nil {
		return nil, err
	}
	asRuntime := strings.NewReplacer("root@", runtimeRole+"@", "guard@", runtimeRole+"@")
	connections, err := newConnections(driver, asRuntime.Replace(dsn))
	if err != nil {
		return nil, err
	}
	connections.checker, err = newConnections(driver, dsn[:strings.LastIndex(dsn, "&")])
	if err != nil {
		return nil, err
	}
	return &target{version: version, workers: workers, steps: sqlSteps, close: connections.close,
		of: func(_, number int) (resource, error) {
			method, level := number%len(serverMethods), number/len(serverMethods)%len(isolations)
			return openDatabase(dialect, isolations[level], serverMethods[method], connections)
		}}, nil
}

// openSQLite uses one file per worker, because a paused holder blocks all other writers of its
// file.
func openSQLite(ctx context.Context, o Options) (*target, error) {
	const workers = 16
	var files []*connections
	for worker := range workers {
		file, err := newConnections(
			"sqlite",
			"file:"+filepath.Join(o.Folder, fmt.Sprintf("lane%d.db", worker))+
				"?_pragma=busy_timeout(20)&_pragma=journal_mode(wal)&_pragma=synchronous(off)",
		)
		if err != nil {
			return nil, err
		}
		db := file.of(nil)
		err = createTables(ctx, sqlguard.SQLite, db)
		_ = db.Close()
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return &target{workers: workers, steps: sqlSteps,
		of: func(worker, number int) (resource, error) {
			method := sqlMethods[number%len(sqlMethods)]
			return openDatabase(sqlguard.SQLite, sql.LevelDefault, method, files[worker])
		},
		close: func() {
			for _, file := range files {
				file.close()
			}
		}}, nil
}

func openCloud(
	handler http.Handler, steps int, of func(endpoint string, base http.RoundTripper) resource,
) func(context.Context, Options) (*target, error) {
	return func(context.Context, Options) (*target, error) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
		go func() { _ = server.Serve(listener) }() // returns when the server is closed
		base := &http.Transport{MaxIdleConnsPerHost: 128}
		one := of("http://"+listener.Addr().String(), base)
		return &target{workers: 32, steps: steps,
			of: func(int, int) (resource, error) { return one, nil },
			close: func() {
				base.CloseIdleConnections()
				_ = server.Close()
			}}, nil
	}
}

// Run runs a campaign on the named resource. If the resource is not installed, the error wraps
// *servers.Missing.
func Run(ctx context.Context, name string, o Options) (Report, error) {
	open, known := targets[name]
	if !known {
		return Report{}, fmt.Errorf("there is no resource %q; the resources are %v", name, Resources)
	}
	f, err := open(ctx, o)
	if err != nil {
		return Report{}, err
	}
	defer f.close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	begun := time.Now()
	report := Report{Resource: name, Version: f.version}
	numbers := make(chan int)
	var mu sync.Mutex
	var workers sync.WaitGroup
	for worker := range f.workers {
		workers.Go(func() {
			for number := range numbers {
				counted, faults, err := f.play(ctx, worker, number, o.Seed)
				if err != nil {
					cancel(err)
					return
				}
				mu.Lock()
				report.add(number, counted, faults)
				mu.Unlock()
			}
		})
	}
	enough := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return o.UntilFault && report.Faulty > 0
	}
	for number := range o.Histories {
		if enough() {
			break
		}
		select {
		case numbers <- number:
		case <-ctx.Done():
		}
	}
	close(numbers)
	workers.Wait()
	report.Seconds = time.Since(begun).Seconds()
	return report, context.Cause(ctx)
}

func (f *target) play(
	ctx context.Context, worker, number int, seed uint64,
) (count, []string, error) {
	r, err := f.of(worker, number)
	if err != nil {
		return count{}, nil, err
	}
	random := rand.New(rand.NewPCG(seed, uint64(number)))
	counted, faults, err := play(ctx, r, fmt.Sprintf("lock-%d", number), random, f.steps)
	if d, ok := r.(*database); ok {
		for i := range faults {
			faults[i] = d.String() + ": " + faults[i]
		}
	}
	return counted, faults, err
}

const shownFaults = 10

func (r *Report) add(number int, counted count, faults []string) {
	r.Histories++
	r.Stopped += counted.Stopped
	r.Accepted += counted.Writes
	r.Refused += counted.Refused
	if len(faults) > 0 {
		r.Faulty++
	}
	for _, fault := range faults {
		if len(r.Faults) < shownFaults {
			r.Faults = append(r.Faults, fmt.Sprintf("history %d: %s", number, fault))
		}
	}
}
