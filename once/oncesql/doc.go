// Package oncesql connects once to database/sql, and so to GORM, sqlx, ent and sqlc. It works with pgx's driver and
// with lib/pq.
//
// The library still needs a pgx pool on the same database for its own statements. It also opens connections outside
// that pool; see "Connections" in package once.
//
// # Enqueueing in your transaction
//
// [Enqueue] records an operation together with your changes. It takes a *sql.Tx, a *sqlx.Tx, or an *ent.Tx that was
// generated with the sql/execquery feature. Inside GORM's Transaction, pass tx.Statement.ConnPool.(oncesql.Tx).
// [RequestSync] does the same for a request to read a subject from Stripe again.
//
// # Making changes in the library's transaction
//
// A handler can run more than once, so a change that it makes on your own pool can happen twice. [OnCommit] instead
// lends you the transaction that stores the result, until your function returns. So do [OnFailure], [RunTx] and
// [Handler]. Pass that transaction to your existing code:
//
//	qtx := queries.WithTx(tx) // sqlc, without emit_prepared_queries
//
//	gtx := gormDB.WithContext(ctx) // GORM; this makes the copy that the next line changes
//	gtx.Statement.ConnPool = tx
//	err := grantCredits(gtx, p)
//
//	sqlx.BindDriver("", sqlx.DOLLAR) // sqlx; this line once, at startup
//	xtx := &sqlx.Tx{Tx: tx, Mapper: sqlxDB.Mapper}
//
//	drv := EntDriver(tx) // ent; copy examples/databasesql/ent.go
//
// The library ends the transaction, because your changes must commit with the result. Calling Commit or Rollback, or
// leaving rows open, makes the transaction fail. For the same reason, GORM's Transaction works but its Begin does not.
//
// The transaction has already begun as READ COMMITTED, so a nested one is a savepoint and takes no options. Lock rows
// with FOR UPDATE instead of asking for another isolation level. GORM cannot roll a savepoint back after its context
// has ended, so if a nested Transaction returns its context's error, return that error instead of going on.
//
// # Differences from your own pool
//
// The transaction runs on a connection of the library's pool, so errors and results are pgx's, even if you use lib/pq.
// Look for a *pgconn.PgError. Your own Scanner gets a string for a numeric, UUID, enum or array.
//
// A statement that was prepared on your pool does not work on that connection. GORM's Config.PrepareStmt works, but
// Session{PrepareStmt: true} spoils the cache that it shares with your pool.
//
// An argument is stored as your own driver would store it. The package does not know which driver that is, so a
// statement returns an error if pgx and lib/pq would store different values, as for an integer with a String method in
// a text column. Give such a type a Value method.
//
// The connection has the settings of the library's pool. If GORM's URL has a TimeZone, give that pool's pgxpool.Config
// the same zone, so that a timestamp column means the same time on both:
//
//	config.ConnConfig.RuntimeParams["timezone"] = zone.String()
//	config.AfterConnect = func(_ context.Context, conn *pgx.Conn) error {
//		codec := &pgtype.TimestampCodec{ScanLocation: zone}
//		conn.TypeMap().RegisterType(&pgtype.Type{Name: "timestamp", OID: pgtype.TimestampOID, Codec: codec})
//		return nil
//	}
//
// # Testing
//
// Open your ORM on oncetest.Env.DB, as the tests in examples/databasesql do:
//
//	gormDB, err := gorm.Open(postgres.New(postgres.Config{Conn: env.DB}))
package oncesql
