// Package lab is the demo's laboratory: experiments to run, and a page on which
// the shop itself is broken at a named point. Nobody has to sign in for it, so it
// exists in the demo only, and only where faults can be armed, which is never with
// a live key.
package lab

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/fault"
	"shop/internal/verify"
	"shop/internal/web/httpx"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// Experiments are what the lab can run.
type Experiments interface {
	// List names them in the order in which they are best read.
	List() []views.Lesson
	// Run does one; it takes a few seconds.
	Run(ctx context.Context, name string) (views.Result, error)
}

// Deps are what the lab works with.
type Deps struct {
	Experiments Experiments
	Faults      *fault.Dir
	Ops         *operations.Store
	Sources     verify.Sources // what the scoreboard compares
	StripeURL   string         // origin of the local Stripe; empty when there is none
	Demo        bool
}

// lab answers the pages.
type lab struct {
	Deps
	score score

	running sync.Mutex // one experiment at a time
	mu      sync.Mutex
	results map[string]views.Result // the last of each
}

// Register adds the lab's routes to r.
func Register(r gin.IRouter, k *httpx.Kit, d Deps) {
	l := &lab{Deps: d, results: map[string]views.Result{}}
	r.GET("/lab", k.Page(l.list))
	r.GET("/lab/:name", k.Page(l.page))
	r.POST("/lab/:name", k.Page(l.run))
	// One of the experiments is called crash, so the crash lab is not.
	r.GET("/lab/break", k.Page(func(c *gin.Context) error { return l.crash(c, http.StatusOK, ui.Notice{}) }))
	r.POST("/lab/break", k.Page(l.arm))
	r.GET("/lab/break/live", k.Page(l.live))
	r.POST("/lab/break/disarm", k.Page(l.disarm))
	r.POST("/lab/break/stripe", k.Page(l.misbehave))
}

func (l *lab) shell() ui.Shell { return ui.Shell{Demo: l.Demo, Lab: true} }

func (l *lab) list(c *gin.Context) error {
	view := views.IndexView{Shell: l.shell(), Crash: true}
	for _, lesson := range l.Experiments.List() {
		_, lesson.Ran = l.result(lesson.Name)
		view.Lessons = append(view.Lessons, located(lesson))
	}
	return httpx.Render(c, http.StatusOK, views.IndexPage(view))
}

func located(lesson views.Lesson) views.Lesson {
	lesson.URL = "/lab/" + lesson.Name
	return lesson
}

func (l *lab) page(c *gin.Context) error {
	return l.lesson(c, http.StatusOK, ui.Notice{})
}

func (l *lab) lesson(c *gin.Context, status int, notice ui.Notice) error {
	lesson, err := l.find(c.Param("name"))
	if err != nil {
		return err
	}
	view := views.LessonView{Shell: l.shell(), Lesson: lesson, Notice: notice}
	if r, ran := l.result(lesson.Name); ran {
		view.Result = &r
	}
	return httpx.Render(c, status, views.LessonPage(view))
}

// longest is the time for one experiment, on a slow machine.
const longest = 5 * time.Minute

// run does an experiment and shows it. Somebody who comes meanwhile is asked to wait.
func (l *lab) run(c *gin.Context) error {
	lesson, err := l.find(c.Param("name"))
	if err != nil {
		return err
	}
	if !l.running.TryLock() {
		return l.lesson(c, http.StatusConflict, ui.Notice{Kind: ui.NoticeWarn, Title: "Another experiment is running",
			Text: "It takes a few seconds. Run this one when it is over."})
	}
	defer l.running.Unlock()
	// Those that measure take longer than the server waits for an answer.
	_ = http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(longest))
	ctx, cancel := context.WithCancel(c.Request.Context())
	defer cancel()
	go func() { // it may have minutes to go, and cleans up behind itself
		select {
		case <-httpx.Stopping(ctx):
			cancel()
		case <-ctx.Done():
		}
	}()
	result, err := l.Experiments.Run(ctx, lesson.Name)
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.results[lesson.Name] = result
	l.mu.Unlock()
	return httpx.SeeOther(c, lesson.URL)
}

func (l *lab) find(name string) (views.Lesson, error) {
	for _, lesson := range l.Experiments.List() {
		if lesson.Name == name {
			_, lesson.Ran = l.result(name)
			return located(lesson), nil
		}
	}
	return views.Lesson{}, apperr.New(apperr.NotFound, "There is no such experiment.")
}

func (l *lab) result(name string) (views.Result, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r, ran := l.results[name]
	return r, ran
}
