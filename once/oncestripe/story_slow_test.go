//go:build slow

package oncestripe

import "testing"

func TestStories_Many(t *testing.T) {
	defaultStories = 100
	t.Run("charge", TestStories_ChargeAtMostOnce)
	t.Run("create", TestStories_CreateAtMostOnce)
	t.Run("events", TestStories_EventsTakeEffectOnce)
}
