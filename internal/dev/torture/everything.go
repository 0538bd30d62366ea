package torture

import (
	"math/rand/v2"
	"slices"

	"shop/internal/dev/testenv"
	"shop/internal/platform/fault"
)

// killsForEverything is how long a run is, in kills, in which everything has to
// happen that can. By then the storm has drawn each several times.
const killsForEverything = 1000

// What the report calls that which has one name only. All else is named after what
// was drawn.
const (
	killAtPoint     = "kill at a named point"
	killAtRandom    = "kill at random"
	killAlone       = "kill alone"
	freezes         = "freeze"
	atPoint         = " at a named point"
	skewStripe      = "clock skew: Stripe"
	skewPostgres    = "clock skew: database"
	webhookTricks   = "webhook tricks"
	jobsTwice       = "jobs delivered twice"
	jobsAgain       = "jobs run again"
	messagesAgain   = "messages published again"
	strangerPays    = "a stranger pays"
	merchantRefuses = "a merchant: refuses an event"
	merchantSilent  = "a merchant: takes an event, and the answer is lost"
	shopperAgain    = "a shopper pays again after a stored failure or a charge that was given up"
	letterAgain     = "a person: a letter sent once more"
)

// everything is all that the storm can do to the shop and an operator can press, as
// the report calls it: it is made of the lists from which they draw.
func (c Config) everything() []string {
	all := []string{killAtPoint, killAtRandom, freezes, skewStripe, skewPostgres, webhookTricks, jobsTwice, jobsAgain, messagesAgain, strangerPays, merchantRefuses, merchantSilent}
	each := func(what string, names ...string) {
		for _, name := range names {
			all = append(all, what+name)
		}
	}
	for _, mode := range []fault.Mode{fault.Error, fault.Delay, fault.Freeze} {
		each(string(mode), atPoint)
	}
	for _, how := range testenv.Shutdowns {
		each("PostgreSQL: ", how.Name)
	}
	for _, t := range toxics(rand.New(rand.NewPCG(0, 0))) {
		each("network: "+t.Type+" to ", ways...)
	}
	each("kill -9 of ", "stripe-sim", "mail-sim")
	each("stripe: ", stripeFaults...)
	each("mail: ", append(c.mailFaults(), refusal)...)
	each("an operator: ", slices.Concat(pressed, pressedElsewhere)...)
	return all
}

// missing is what never happened in a run.
func (r *Report) missing(asked Config) []string {
	return slices.DeleteFunc(asked.everything(), func(kind string) bool { return r.Faults[kind] > 0 })
}
