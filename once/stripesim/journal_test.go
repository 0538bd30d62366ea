package stripesim_test

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

func (s *sim) readJournal() string {
	data, err := os.ReadFile(s.cfg.Journal)
	require.NoError(s.t, err)
	return string(data)
}

func TestJournal_RestoresAllState(t *testing.T) {
	t.Parallel()
	for name, compactAt := range map[string]int64{"appended": 0, "compacted": 1} {
		t.Run(name, func(t *testing.T) {
			s := start(t, stripesim.Config{Journal: tempJournal(t)}.With(stripesim.Limits{
				CompactAt: compactAt,
			}))
			f := s.seed()
			s.delete(customers + "/" + s.post(customers, "").id())
			challenged := s.post(intents, challengeForm)
			paid, declined := s.withKey("a").post(intents, payForm), s.withKey("b").post(intents, declineForm)
			s.advance("1h")
			before, log := s.snapshot(), s.get("/_sim/requests?key=a").body

			for range 2 {
				s.restart()
				require.Equal(t, before, s.snapshot())
				_, err := stripesim.New(s.cfg)
				require.Error(t, err, "the journal must be locked")
			}
			require.Equal(t, log, s.get("/_sim/requests?key=a").body)
			s.get("/_sim/clock").want(200, fields{"ahead_seconds": 3600})
			s.withKey("a").post(intents, payForm).wantReplayOf(paid)
			s.withKey("b").post(intents, declineForm).wantReplayOf(declined)
			s.withKey("a").post(intents, createForm).want(400, keyReused)

			s.post(refunds, f.fill("charge={charge}&amount=2401")).want(400, nil)
			s.capture(f["authorized"], "").want(200, fields{"amount_received": 2500})
			s.confirm(f["intent"], "confirmation_token="+f["token"]).want(200, nil)
			s.authenticate(challenged, "approve")
			s.create(f.fill(payWith + "{method}&customer={customer}"))
			s.restart()
			s.wantNet(7*2500 - 100)
		})
	}
}

func TestJournal_ExpiresAuthorizationsAfterDowntime(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	id := s.create(authorizeForm)
	s.stop()
	s.elapse(8 * 24 * time.Hour)
	s.open()
	s.await(intents+"/"+id, "status", "canceled")
}

func TestJournal_TruncatesTornLastLine(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	s.create(payForm)
	s.stop()
	require.NoError(t, os.WriteFile(s.cfg.Journal, []byte(s.readJournal()+`{"a":"sh`), 0o600))

	s.open()
	s.create(payForm)
	s.restart()
	s.wantNet(5000)
}

func TestJournal_ReportsCorruptLine(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"not JSON",
		`{"a":"x","o":[{"k":"unknown","v":{}}]}`,
		`{"a":"x","o":[{"k":"charge","v":{"amount":"x"}}]}`,
		`{"a":"x","e":[{"id":"evt_1","version":3}]}`,
		`{"a":"x","e":[{"id":"evt_1","version":-1}]}`,
		`{"a":"x","e":[{"id":"evt_1","of":"pi_none"}]}`,
	} {
		path := tempJournal(t)
		require.NoError(t, os.WriteFile(path, []byte("{}\n"+line+"\n"), 0o600))
		_, err := stripesim.New(stripesim.Config{Journal: path})
		require.ErrorContains(t, err, path)
		require.ErrorContains(t, err, "line 2")
	}
}

func TestJournal_HidesStateAfterFailedWrite(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	id := s.create(createForm)
	require.NoError(t, s.server.Load().BreakJournal())

	for range 2 {
		require.NotContains(t, s.withKey("k").confirm(id, visa).want(500, nil).body, id)
	}
	for _, path := range []string{
		intents, "/v1/balance", "/v1/events", "/", "/_sim/ledger", "/_sim/requests", "/_sim/objects/shop/" + id,
	} {
		require.NotContains(t, s.get(path).want(500, nil).body, id)
	}
	require.Error(t, s.server.Load().Close())
}

func TestJournal_WritesBeforeRespondingOrDelivering(t *testing.T) {
	t.Parallel()
	s, in := startWithReceiver(t, stripesim.Config{Journal: tempJournal(t)})
	server := s.server.Load()
	resume := server.PauseJournal()
	defer resume()

	responses := make(chan response, 2)
	for i, method := range []string{"POST", "GET"} {
		go func() { responses <- s.do(method, customers, "") }()
		require.Eventually(t, func() bool { return server.LoggedRequests() > i }, time.Minute, time.Millisecond)
	}
	require.Never(t, func() bool { return len(responses)+len(in.deliveries) > 0 }, 50*time.Millisecond,
		time.Millisecond)

	resume()
	(<-responses).want(200, nil)
	(<-responses).want(200, nil)
	in.next()
}

func TestCompact_PurgesExpiredKeysAndEvents(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	s.withKey("old").create(payForm)
	event := s.get("/v1/events").str("data.0.id")
	s.elapse(31 * 24 * time.Hour)
	s.restart()
	require.Contains(t, s.readJournal(), event, "compacted below the threshold")

	s.cfg = s.cfg.With(stripesim.Limits{CompactAt: 1})
	s.restart()
	require.NotContains(t, s.readJournal(), event)
	require.NotContains(t, s.readJournal(), `"key":"old"`)
	s.wantNet(2500)
}

func TestCompact_SurvivesUnusableTemporaryFile(t *testing.T) {
	t.Parallel()
	for _, obstruct := range []func(path string) error{
		func(path string) error { return os.WriteFile(path, []byte(`{"a":"sh`), 0o600) }, // left by a crash
		func(path string) error { return os.Mkdir(path, 0o700) },                         // makes compaction fail
	} {
		s := start(t, stripesim.Config{Journal: tempJournal(t)}.With(stripesim.Limits{CompactAt: 1}))
		require.NoError(t, obstruct(s.cfg.Journal+".compact"))
		for range 2 {
			s.create(payForm)
			s.restart()
		}
		s.wantNet(5000)
	}
}

// BenchmarkCreateConfirm measures one create and one confirm. Each iteration retains about 9 KB.
func BenchmarkCreateConfirm(b *testing.B) {
	for fsync, clients := range map[bool]int{false: 1, true: 64} {
		b.Run(fmt.Sprint("fsync=", fsync), func(b *testing.B) {
			s := start(b, stripesim.Config{Journal: tempJournal(b), Fsync: fsync})
			var keys atomic.Int64
			b.SetParallelism(clients)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					body := s.withKey(fmt.Sprint(keys.Add(1))).post(intents, createForm).body
					id, _, _ := strings.Cut(strings.TrimPrefix(body, `{"id":"`), `"`)
					s.withKey(id).confirm(id, visa).want(200, nil)
				}
			})
		})
	}
}

// BenchmarkReplay measures startup from a journal of 5,000 payments.
func BenchmarkReplay(b *testing.B) {
	s := start(b, stripesim.Config{Journal: tempJournal(b)}.With(stripesim.Limits{CompactAt: 1 << 40}))
	for i := range 5000 {
		id := s.withKey(fmt.Sprint(i)).create(createForm)
		s.withKey(id).confirm(id, visa)
	}
	for b.Loop() {
		s.restart()
	}
}
