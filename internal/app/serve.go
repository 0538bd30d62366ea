package app

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"shop/internal/web/httpx"
)

// Serve serves HTTP on addr (see [Listen]) until ctx is done. Streams and long polls then end immediately, and
// other requests get three seconds to finish before they are canceled.
func Serve(ctx context.Context, addr string, handler http.Handler, log *slog.Logger) error {
	listener, err := Listen(addr)
	if err != nil {
		return err
	}

	requestCtx, cancelRequests := context.WithCancel(httpx.WithStopping(context.WithoutCancel(ctx), ctx.Done()))
	defer cancelRequests()
	server := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      30 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    32 << 10,
		BaseContext:       func(net.Listener) context.Context { return requestCtx },
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	listener = limitMemory(server, listener, connectionBudget)

	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	log.Info("listening", "addr", listener.Addr().String())
	select {
	case err := <-failed:
		return fmt.Errorf("serving on %s: %w", addr, err)
	case <-ctx.Done():
	}

	const grace = 3 * time.Second
	defer time.AfterFunc(grace, cancelRequests).Stop()
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace+time.Second)
	defer cancel()
	if err := server.Shutdown(shutdownCtx); err != nil && shutdownCtx.Err() == nil {
		return fmt.Errorf("shutting down the server: %w", err)
	}
	return nil
}

// Listen listens on a TCP address. An address such as "fd:3" names a socket inherited from the parent process.
func Listen(addr string) (net.Listener, error) {
	number, inherited := strings.CutPrefix(addr, "fd:")
	if !inherited {
		return net.Listen("tcp", addr)
	}

	fd, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("parsing the file descriptor in %q: %w", addr, err)
	}
	file := os.NewFile(uintptr(fd), addr)
	defer file.Close() // FileListener duplicates the descriptor
	return net.FileListener(file)
}
