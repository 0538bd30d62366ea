package torture

import "time"

// claimSlack is what may lie between the moment from which a lease counts and the
// one that the timeline has.
const claimSlack = 100 * time.Millisecond

// judgeHolders looks for work that was given to a second holder while the first
// one had it: without an end on the timeline a claim lasts for a lease at least.
func (r *run) judgeHolders(rep *Report, claims []holding) {
	for i := 0; i+1 < len(claims); i++ {
		held, next := claims[i], claims[i+1]
		if held.ended || next.key != held.key || r.clocks.moved(held.at, next.at) {
			continue
		}
		if after := next.at.Sub(held.at); after < r.Lease-claimSlack {
			rep.problem("operation %s had two holders: %s, and after %s %s", held.key, held.owner, after.Round(time.Millisecond), next.owner)
		}
	}
}
