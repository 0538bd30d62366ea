package ui

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDuration(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0 s", 59 * time.Second: "59 s", 61 * time.Second: "1 min",
		3 * time.Hour: "3 h", 72 * time.Hour: "3 d",
	} {
		require.Equal(t, want, Duration(d))
	}
	require.Equal(t, "–", Age(time.Now(), time.Time{}))
}

func TestThousands(t *testing.T) {
	t.Parallel()
	for n, want := range map[int64]string{999: "999", 1000: "1,000", 1234567: "1,234,567", -123456: "-123,456"} {
		require.Equal(t, want, Thousands(n))
	}
}

func TestLabel(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"": "", "charge_order": "Charge order", "http-request": "HTTP request"} {
		require.Equal(t, want, Label(name))
	}
}
