package torture

import (
	"context"
	"fmt"
	"strings"
	"time"
)

const (
	barWidth  = 24
	lineEvery = 10 * time.Second
	drawEvery = 200 * time.Millisecond
)

// What a terminal is told: to begin the line anew, and not to fold one that is longer
// than it is wide, since only its last part could be drawn over.
const (
	anew    = "\r\x1b[K"
	noFolds = "\x1b[?7l"
	folds   = "\x1b[?7h"
)

// show draws a bar with the trouble of the moment, or prints a line now and
// then where nobody looks at a terminal. The returned function ends it.
func (r *run) show(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		every := lineEvery
		if r.Terminal {
			every = drawEvery
		}
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				if r.Terminal {
					fmt.Fprint(r.Out, anew)
				}
				return
			case <-tick.C:
				r.progress()
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// progress writes once how far the run is.
func (r *run) progress() {
	answered, kills, now := r.book.answered.Load(), r.storm.kills(), *r.storm.now.Load()
	if !r.Terminal {
		fmt.Fprintf(r.Out, "%s  %d/%d orders answered, %d/%d kills; %s\n", clock(), answered, r.Orders, kills, r.Kills, now)
		return
	}
	full := min(barWidth, int(answered)*barWidth/max(r.Orders, 1))
	fmt.Fprintf(r.Out, "%s%s[%s%s] %d/%d orders  %d/%d kills  %s%s", anew, noFolds, strings.Repeat("#", full), strings.Repeat("·", barWidth-full),
		answered, r.Orders, kills, r.Kills, now, folds)
}
