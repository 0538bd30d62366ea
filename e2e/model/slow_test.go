//go:build slow

package model

import "testing"

func TestExceptionHistories(t *testing.T) { checkHistories(t, exceptionHistories) }

func TestManyRandomHistories(t *testing.T) { checkRandomHistories(t, 200) }
