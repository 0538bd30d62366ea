// Package devassets embeds the stylesheets and scripts of the lab and the demo bar. Importing it adds them to /assets.
package devassets

import (
	"embed"

	"shop/internal/web/assets"
)

//go:embed *.css *.js
var files embed.FS

func init() { assets.MustAdd(files) }
