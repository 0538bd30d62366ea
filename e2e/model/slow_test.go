//go:build slow

package model

import "testing"

func TestManyRandomHistories(t *testing.T) { checkRandomHistories(t, 200) }
