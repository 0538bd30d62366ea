// Command apiverve enriches a file of items through a metered API, and stores each item's first result.
// A rerun pays only for the items that have none.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"once"
	"shop/examples/internal/exampledb"
)

var (
	baseURL   = flag.String("url", "https://api.apiverve.com/v1", "base URL")
	batchSize = flag.Int("batch", 1, "items per request, up to 100; more than 1 uses an assumed wire format")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal exits immediately
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	api := client{baseURL: *baseURL, endpoint: flag.Arg(0), key: os.Getenv("APIVERVE_API_KEY")}
	if flag.NArg() != 2 || api.key == "" || *batchSize < 1 || *batchSize > 100 {
		return errors.New("set DATABASE_URL and APIVERVE_API_KEY, then run: apiverve [-batch 1..100] ENDPOINT FILE")
	}
	items, err := readItems(flag.Arg(1))
	if err != nil {
		return err
	}
	pool, err := exampledb.Open(ctx, os.Getenv("DATABASE_URL"), "")
	if err != nil {
		return err
	}
	defer pool.Close()

	ops := once.NewClient(pool, &once.Config{
		Owner: fmt.Sprint("apiverve/", os.Getpid()), Timeout: 2 * httpClient.Timeout,
	})
	return (&job{pool: pool, ops: ops, api: api}).run(ctx, items, *batchSize, os.Stdout)
}

// readItems reads one JSON object per line. It validates the whole file before any credit is spent.
func readItems(path string) (items []item, err error) {
	data, err := os.ReadFile(path)
	for line := range bytes.Lines(bytes.TrimRight(data, "\r\n")) {
		var it item
		if json.Unmarshal(line, &it) != nil || len(it) == 0 {
			return nil, fmt.Errorf(`%s:%d: expected a JSON object of strings, such as {"text":"a"}`, path, len(items)+1)
		}
		items = append(items, it)
	}
	return items, err
}
