package app

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWebConfig_SignInTokenDoesNotEnableLocalSignIn(t *testing.T) {
	c := WebConfig{SignInToken: "token"}
	c.Demo = true
	require.Empty(t, c.demoUser())
}
