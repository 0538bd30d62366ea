package internal

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Our records cannot show that an order is unpaid, because a restore may have erased its payment.
func TestTexts_NeverSayThatNothingWasCharged(t *testing.T) {
	t.Parallel()
	claim := regexp.MustCompile(`(?i)nothing (was|has been|is) (charged|ordered)|not (been )?charged`)
	for _, suffix := range []string{".go", ".templ", ".js", ".json"} {
		for file, text := range readFiles(t, suffix) {
			if within(file, "templates", "internal/web", "internal/orders") && !strings.HasSuffix(file, "_test.go") {
				assert.Empty(t, claim.FindAllString(text, -1), file)
			}
		}
	}
}
