// Package spectest checks the Stripe simulator and the shop's gateway against Stripe's OpenAPI specification. It is a
// separate module because the specification is a large dependency. Run "go test ./..." in this directory.
//
// The tests record a scenario that covers every simulator endpoint, and check that:
//
//   - every response matches its OpenAPI schema;
//   - every response field exists in stripe-go v76, which has the simulator's API version;
//   - stripe-mock accepts every successful request, and every request that the gateway sends.
package spectest
