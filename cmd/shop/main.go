// Command shop runs and operates the shop in production. Run "shop --help" for the commands. The demo, the simulators
// and the test tools are in shopdev.
package main

import "shop/internal/cli"

func main() { cli.Shop.Main() }
