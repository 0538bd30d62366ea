// Package lab serves the experiments. [Scenarios] injects a fault into a single order at checkout.
//
// The pages are unauthenticated. Register them only in demo mode with fault injection enabled, which the
// configuration rejects for a live Stripe key.
package lab

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"shop/internal/dev/fault"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// experimentWriteTimeout replaces the server's write timeout, which the benchmark can exceed.
const experimentWriteTimeout = 5 * time.Minute

// Experiments lists and runs experiments.
type Experiments interface {
	// List returns the experiments in display order.
	List() []views.Experiment
	// Run runs the named experiment and waits for its result.
	Run(ctx context.Context, name string) (views.Result, error)
}

// Deps are the lab's dependencies.
type Deps struct {
	Experiments Experiments
	Faults      *fault.Dir
	Ops         *once.Client
	Pool        *pgxpool.Pool
	StripeURL   string // origin of the Stripe simulator; empty when using Stripe itself
}

type lab struct {
	Deps
	running sync.Mutex // held while an experiment runs
	results sync.Map   // latest *views.Result by experiment name
}

// Register adds the lab's routes to r.
func Register(r gin.IRouter, k *httpx.Kit, d Deps) {
	l := &lab{Deps: d}
	r.GET("/lab", k.Page(l.indexPage))
	r.GET("/lab/:name", k.Page(l.experimentPage))
	r.POST("/lab/:name", k.Page(l.runExperiment))
}

func (l *lab) shell() ui.Shell { return ui.Shell{Demo: true, Section: ui.DemoLab} }

func (l *lab) indexPage(c *gin.Context) error {
	return httpx.Render(c, http.StatusOK, views.IndexPage(l.shell(), l.list()))
}

func (l *lab) experimentPage(c *gin.Context) error {
	e, err := l.find(c.Param("name"))
	if err != nil {
		return err
	}
	return httpx.Render(c, http.StatusOK, views.ExperimentPage(l.shell(), e, ui.Notice{}))
}

func (l *lab) runExperiment(c *gin.Context) error {
	e, err := l.find(c.Param("name"))
	if err != nil {
		return err
	}
	if !l.running.TryLock() {
		return httpx.Render(c, http.StatusConflict, views.ExperimentPage(l.shell(), e, views.BusyNotice))
	}
	defer l.running.Unlock()
	_ = http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(experimentWriteTimeout))

	// Cancel on shutdown, so that the experiment drops its schema before the process exits.
	ctx, cancel := context.WithCancel(c.Request.Context())
	defer cancel()
	go func() {
		select {
		case <-httpx.Stopping(ctx):
			cancel()
		case <-ctx.Done():
		}
	}()

	result, err := l.Experiments.Run(ctx, e.Name)
	if err != nil {
		return err
	}
	l.results.Store(e.Name, &result)
	return httpx.SeeOther(c, e.URL())
}

// list returns the experiments with their latest results.
func (l *lab) list() (all []views.Experiment) {
	for _, e := range l.Experiments.List() {
		result, _ := l.results.Load(e.Name)
		e.Result, _ = result.(*views.Result)
		all = append(all, e)
	}
	return all
}

func (l *lab) find(name string) (views.Experiment, error) {
	for _, e := range l.list() {
		if e.Name == name {
			return e, nil
		}
	}
	return views.Experiment{}, apperr.New(apperr.NotFound, "Experiment not found.")
}
