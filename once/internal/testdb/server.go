package testdb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// server runs statements from outside any test's database.
//
// It keeps its connections until the process exits, because a new one costs as much as a new database. A pgxpool.Pool
// would also keep a goroutine, which a user's check for leaks would report.
type server struct {
	config *pgxpool.Config
	idle   chan *pgx.Conn
}

var servers sync.Map // by URL

// currentServer returns the server at TEST_DATABASE_URL.
func currentServer() (*server, error) {
	url := os.Getenv("TEST_DATABASE_URL")
	if url == "" {
		return nil, errors.New("set TEST_DATABASE_URL to a PostgreSQL server on which tests may create " +
			"databases, such as postgres://postgres@localhost/postgres")
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("reading TEST_DATABASE_URL: %w", err)
	}
	s, _ := servers.LoadOrStore(url, &server{config: config, idle: make(chan *pgx.Conn, 4)})
	return s.(*server), nil
}

// ExecOnServer runs statements from outside any test's database. It also works during a test's cleanup.
func ExecOnServer(statements ...string) error {
	s, err := currentServer()
	if err != nil {
		return err
	}
	return s.exec(statements...)
}

func (s *server) exec(statements ...string) error {
	for _, sql := range statements {
		if _, err := s.query(sql); err != nil {
			return err
		}
	}
	return nil
}

// query runs a statement and returns its only column, if any.
func (s *server) query(sql string) ([]string, error) {
	ctx := context.Background()
	conn, err := s.acquire(ctx)
	if err != nil {
		return nil, fmt.Errorf("connecting to TEST_DATABASE_URL: %w", err)
	}
	rows, _ := conn.Query(ctx, sql, pgx.QueryExecModeSimpleProtocol)
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	select {
	case s.idle <- conn:
	default:
		_ = conn.Close(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("running %s: %w", sql, err)
	}
	return values, nil
}

func (s *server) acquire(ctx context.Context) (*pgx.Conn, error) {
	select {
	case conn := <-s.idle:
		if conn.Ping(ctx) == nil {
			return conn, nil
		}
		_ = conn.Close(ctx)
	default:
	}
	return pgx.ConnectConfig(ctx, s.config.ConnConfig.Copy())
}

// copiesFiles reports whether to copy a database file by file. That is the faster way, unless each file must be synced.
// The answer affects only speed, so an error means no.
func (s *server) copiesFiles() bool {
	found, _ := s.query(`
		SELECT 'yes'
		WHERE current_setting('fsync') = 'off' AND current_setting('server_version_num')::int >= 150000`)
	return len(found) > 0
}

func (s *server) copy(from, to, options string) error {
	if s.copiesFiles() {
		options += " STRATEGY file_copy"
	}
	return s.exec(`CREATE DATABASE ` + to + ` TEMPLATE ` + from + ` ` + options)
}

// disconnect ends a database's sessions and waits until they are gone. CREATE DATABASE and DROP DATABASE would wait
// too, but in steps of 100 milliseconds.
func (s *server) disconnect(database string) error {
	return s.exec(`
		DO $$ BEGIN
			FOR attempt IN 1..1000 LOOP
				PERFORM pg_terminate_backend(pid)
				FROM pg_stat_get_activity(NULL)
				WHERE datid = (SELECT oid FROM pg_database WHERE datname = '` + database + `')
					AND backend_type = 'client backend';
				EXIT WHEN NOT FOUND;
				PERFORM pg_sleep(0.001), pg_stat_clear_snapshot();
			END LOOP;
		END $$`)
}

func (s *server) drop(database string) error {
	return errors.Join(s.disconnect(database), s.exec(`DROP DATABASE IF EXISTS `+database+` WITH (FORCE)`))
}
