package databases

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/dynamoguard"
	"github.com/coordd/coordd/client/guard/httpguard"
	"github.com/coordd/coordd/client/guard/s3guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/examples/awsguard"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/pages"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/compat/cluster"
)

// The code of docs/guards.md stands in this file too, word for word, and runs: TestThePagesCodeIsThisCode finds every block of the page here.

// lockOfThePage is the code that takes the lock.
func lockOfThePage(
	ctx context.Context, locker *client.Locker, withdraw func(context.Context, guard.Fence) error,
) error {
	err := locker.Do(ctx, "accounts", func(ctx context.Context, token uint64) error {
		fence, err := guard.New("accounts", token)
		if err != nil {
			return err
		}
		return withdraw(ctx, fence)
	})
	return err
}

// onThePage is the code about databases.
func onThePage(ctx context.Context, db *sql.DB, cluster *client.Client, fence guard.Fence) error {
	marks, err := sqlguard.New(sqlguard.PostgreSQL, sqlguard.Options{}) // or MySQL, or SQLite
	if err != nil {
		return err
	}
	if err := marks.CreateSchema(ctx, db); err != nil { // or put marks.Schema() into a migration
		return err
	}
	err = marks.Run(ctx, db, fence, func(ctx context.Context, tx *sql.Tx) error {
		var balance int
		if err := tx.QueryRowContext(ctx, "SELECT balance FROM accounts WHERE id = 1").Scan(&balance); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "UPDATE accounts SET balance = $1 WHERE id = 1", balance-10)
		return err
	})
	if errors.Is(err, guard.ErrStale) {
		return err // the lock has a newer holder; nothing was written
	}
	if err != nil {
		return err
	}
	if err := marks.Enter(ctx, db, fence); err != nil { // once, right after the lock was granted
		return err
	}
	err = marks.RunCurrent(ctx, db, fence, func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, "UPDATE accounts SET balance = balance - 10 WHERE id = 1")
		return err
	})
	if err != nil {
		return err
	}
	asking, err := sqlguard.New(sqlguard.PostgreSQL, sqlguard.Options{Verify: guard.Cluster(cluster)})
	if err != nil {
		return err
	}
	if err := asking.Enter(ctx, db, fence); err != nil {
		return err
	}
	err = marks.UpdateRow(ctx, db, fence, sqlguard.Row{
		Table: "accounts", Column: "fence", // fence bigint NOT NULL DEFAULT 0
		Key: []sqlguard.Value{{Column: "id", Value: 1}},
		Set: []sqlguard.Value{{Column: "balance", Value: 90}},
	})
	if err != nil {
		return err
	}
	err = func() error {
		err := guard.Cluster(cluster)(ctx, fence)
		return err
	}()
	err = guard.Cluster(cluster).Explain(ctx, err)
	return err
}

// serveThePage is the code about HTTP.
func serveThePage(path string, handler http.Handler, upstream *url.URL) (front *http.Server, behindProxy http.Handler, marks io.Closer, err error) {
	build := func() error {
		file, err := httpguard.OpenFile(path) // where the marks are kept
		if err != nil {
			return err
		}
		guarded, err := httpguard.New(file, httpguard.Options{Lock: httpguard.Fixed("nightly-report")})
		if err != nil {
			return err
		}
		server := http.Server{Handler: guarded.Wrap(handler)}
		proxy, err := httpguard.NewProxy(upstream, guarded, httpguard.ProxyOptions{})
		front, behindProxy, marks = &server, proxy, file
		return err
	}
	err = build()
	return front, behindProxy, marks, err
}

// valuesOfThePage is the code about DynamoDB and S3.
func valuesOfThePage(etag string, body, content []byte) (*http.Request, error) {
	fence, err := guard.Parse("accounts", os.Getenv("COORDD_FENCING_TOKEN"))
	if err != nil {
		return nil, err
	}
	request := &http.Request{}
	build := func() error {
		entry, err := dynamoguard.Enter(fence) // once, right after the lock was granted
		if err != nil || entry.Update == "" {
			return err
		}
		object, err := s3guard.Open(etag, body) // s3guard.Absent if there is none
		if err != nil {
			return err
		}
		put, err := object.Next(fence, content) // *guard.StaleError after a newer token
		if err != nil {
			return err
		}
		request.Header = put.Header() // If-Match or If-None-Match; with an SDK put.IfMatch and put.IfNoneMatch
		request.Body = io.NopCloser(bytes.NewReader(put.Body))
		return nil
	}
	return request, build()
}

// storesOfThePage is the code that leaves the steps to the guards. The campaign's stores run it.
func storesOfThePage(
	ctx context.Context, table dynamoguard.Table, store, probe s3guard.Store, fence guard.Fence,
) error {
	var err error
	err = dynamoguard.Write(ctx, table, fence)
	if err != nil {
		return err
	}
	err = s3guard.Check(ctx, probe)
	if err != nil {
		return err
	}
	err = s3guard.Update(ctx, store, fence, func(content []byte) ([]byte, error) {
		return append(content, "one more line\n"...), nil
	})
	return err
}

// adapterOfThePage is the code that uses the adapter for DynamoDB.
func adapterOfThePage(
	ctx context.Context, db *dynamodb.Client, fence guard.Fence, decide awsguard.Decide,
) (err error) {
	marks := awsguard.Marks{Client: db, Table: "marks", Key: key}
	if err := marks.Enter(ctx, fence); err != nil { // once, right after the lock was granted
		return err
	}
	reads := []types.Get{{TableName: aws.String("accounts"), Key: key("1")}}
	err = marks.Write(ctx, fence, reads, decide)
	return err
}

// page is docs/guards.md, and blocks are its blocks of a language.
func page(t *testing.T, language string) (blocks []string) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "guards.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(content), -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("the page has no block of %s", language)
	}
	return blocks
}

func TestDocSnippetsMatchTests(t *testing.T) {
	if err := pages.CheckSnippets("../../../docs/guards.md", "page_test.go"); err != nil {
		t.Error(err)
	}
}

// usePostgreSQL finds the engine that the page speaks of.
func usePostgreSQL(t *testing.T) engine {
	t.Helper()
	for _, e := range engines {
		if e.dialect == sqlguard.PostgreSQL && e.isolation == sql.LevelReadCommitted {
			if e.skip != "" {
				t.Skip(e.skip)
			}
			return e
		}
	}
	t.Fatal("no engine")
	return engine{}
}

func TestThePagesStatementsRun(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		statement := page(b.T, "sql")[slices.Index(allDialects, b.engine.dialect)]
		b.migrate([]string{"BEGIN", statement, "COMMIT"}, func(string) {})
		_, err := b.begin(b.db).ExecContext(b.Context(), strings.ReplaceAll(statement, "34", "33"))
		b.wantStaleCode(err)
	})
}

// The page's code, with a lock of a real cluster of three nodes.
func TestThePagesDatabaseCodeRuns(t *testing.T) {
	db := usePostgreSQL(t).open(t)
	folder := t.TempDir()
	group := process.NewGroup(folder)
	defer group.Close(5 * time.Second)
	binary, err := localcluster.Build(t.Context(), folder)
	if err != nil {
		t.Fatal(err)
	}
	plan := localcluster.Plan{Binary: binary, Folder: folder, Nodes: 3}
	nodes, err := cluster.StartCoordd(t.Context(), group, plan)
	if err != nil {
		t.Fatal(err)
	}
	options := client.Options{Endpoints: []string{nodes.Address}}
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = locker.Close(t.Context()) }()
	checkLockBesideRival(t, locker)
	connected := locker.Client()
	execute(t, db, "CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL, fence bigint NOT NULL DEFAULT 0)", "INSERT INTO accounts VALUES (1, 100, 0)")
	var fences []guard.Fence
	withdraw := func(ctx context.Context, fence guard.Fence) error {
		if err := onThePage(ctx, db, connected, fence); err != nil {
			return err
		}
		for _, former := range fences {
			if err := onThePage(ctx, db, connected, former); !errors.Is(err, guard.ErrStale) {
				t.Errorf("the former holder: %v", err)
			}
			if err := guard.Cluster(connected)(ctx, former); !errors.Is(err, guard.ErrStale) {
				t.Errorf("the cluster about the former holder: %v", err)
			}
		}
		fences = append(fences, fence)
		return nil
	}
	for i := range 2 {
		if err := lockOfThePage(t.Context(), locker, withdraw); err != nil {
			t.Fatal(err)
		}
		if err := guard.Cluster(connected)(t.Context(), fences[i]); !errors.Is(err, guard.ErrStale) {
			t.Errorf("the cluster about a free lock: %v", err)
		}
	}
}

func TestThePagesRequestsAreAnsweredAsItSays(t *testing.T) {
	curl, err := exec.LookPath("curl")
	if err != nil {
		t.Skip("curl is not installed (Debian: apt-get install curl)")
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	saving := http.HandlerFunc(func(writer http.ResponseWriter, _ *http.Request) { io.WriteString(writer, "saved\n") })
	upstream, err := url.Parse("http://" + listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, _, marks, err := serveThePage(filepath.Join(t.TempDir(), "marks"), saving, upstream)
	if err != nil {
		t.Fatal(err)
	}
	defer marks.Close()
	go server.Serve(listener)
	defer server.Close()
	var want, got strings.Builder
	for line := range strings.Lines(page(t, "console")[0]) {
		command, isCommand := strings.CutPrefix(line, "$ curl ")
		if !isCommand {
			want.WriteString(line)
			continue
		}
		command = strings.ReplaceAll(command, "127.0.0.1:8080", listener.Addr().String())
		output, err := exec.CommandContext(t.Context(), "sh", "-c", curl+" "+command).Output()
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		got.WriteString(strings.TrimSuffix(string(output), "\n") + "\n")
	}
	if got.String() != want.String() {
		t.Errorf("the answers were\n%s\nand the page says\n%s", got.String(), want.String())
	}
}

func TestThePagesValuesAreMade(t *testing.T) {
	t.Setenv("COORDD_FENCING_TOKEN", "34")
	request, err := valuesOfThePage(`"e1"`, []byte("coordd-fence/1 33 \"accounts\"\nold"), []byte("new"))
	if err != nil || request.Header.Get("If-Match") != `"e1"` {
		t.Fatalf("%+v, %v", request, err)
	}
	written := regexp.MustCompile(`^coordd-fence/2 34 "accounts" 1,[\w-]{12}\nnew$`)
	if body, err := io.ReadAll(request.Body); err != nil || !written.Match(body) {
		t.Errorf("%q, %v", body, err)
	}
	t.Setenv("COORDD_FENCING_TOKEN", "32")
	if _, err := valuesOfThePage(`"e1"`, []byte("coordd-fence/1 33 \"accounts\"\nold"), nil); !errors.Is(err, guard.ErrStale) {
		t.Errorf("an older token: %v", err)
	}
}

func TestThePagesAdapterCodeRuns(t *testing.T) {
	openNamedTable(t, "marks")
	db, item := openNamedTable(t, "accounts").db, key("1")
	put := func([]awsguard.Item) ([]types.TransactWriteItem, error) {
		put := &types.Put{TableName: aws.String("accounts"), Item: item}
		return []types.TransactWriteItem{{Put: put}}, nil
	}
	if err := adapterOfThePage(t.Context(), db, fence(t, "accounts", 34), put); err != nil {
		t.Fatal(err)
	}
	err := adapterOfThePage(t.Context(), db, fence(t, "accounts", 33), put)
	if !errors.Is(err, guard.ErrStale) {
		t.Errorf("an older token: %v", err)
	}
}
