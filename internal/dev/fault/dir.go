package fault

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	armedSuffix = ".armed"
	logName     = "triggered.jsonl"
)

// Dir is a Source that processes share through a directory. Each fault is a file, and triggers in the one process
// that succeeds in deleting it. This also works while the database is down.
type Dir struct{ path, role string }

// Trigger records that a fault was triggered.
type Trigger struct {
	At    time.Time `json:"at"`
	Role  string    `json:"role"` // such as "web" or "worker"
	PID   int       `json:"pid"`
	Fault           // with the Operation that reached the point, if any
}

// OpenDir creates the directory if needed. role identifies this process in each Trigger.
func OpenDir(path, role string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("creating the fault directory: %w", err)
	}
	return &Dir{path: path, role: role}, nil
}

// Arm adds a fault, which triggers in the next process that reaches its point.
func (d *Dir) Arm(f Fault) error {
	if err := f.Validate(); err != nil {
		return err
	}
	raw, err := json.Marshal(f)
	if err != nil {
		return fmt.Errorf("encoding a fault: %w", err)
	}

	// The timestamp orders the files, and the rename hides partial writes.
	temp := filepath.Join(d.path, fmt.Sprintf("%020d-%s", time.Now().UnixNano(), rand.Text()))
	if err = os.WriteFile(temp, raw, 0o600); err == nil {
		err = os.Rename(temp, temp+armedSuffix)
	}
	if err != nil {
		return fmt.Errorf("arming a fault: %w", err)
	}
	return nil
}

// Armed returns the faults that have not triggered yet, oldest first.
func (d *Dir) Armed() (armed []Fault, err error) {
	err = d.each(func(_ string, f Fault) { armed = append(armed, f) })
	return armed, err
}

// Disarm removes all armed faults.
func (d *Dir) Disarm() error {
	return d.each(func(path string, _ Fault) { _ = os.Remove(path) })
}

// Take implements Source. It ignores I/O errors.
func (d *Dir) Take(ctx context.Context, point string) (taken Fault, ok bool) {
	operation, _ := ctx.Value(operationKey{}).(string)
	_ = d.each(func(path string, f Fault) {
		if !ok && f.Point == point && (f.Operation == "" || f.Operation == operation) && os.Remove(path) == nil {
			taken, ok = f, true
			f.Operation = operation
			d.record(f) // now, because the fault may kill the process
		}
	})
	return taken, ok
}

func (d *Dir) each(fn func(path string, f Fault)) error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("listing armed faults: %w", err)
	}

	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), armedSuffix) {
			continue
		}
		path := filepath.Join(d.path, entry.Name())
		raw, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // another process took it
		}

		var f Fault
		if err == nil {
			err = json.Unmarshal(raw, &f)
		}
		if err != nil {
			return fmt.Errorf("reading fault %s: %w", path, err)
		}
		fn(path, f)
	}
	return nil
}

func (d *Dir) record(f Fault) {
	file, err := os.OpenFile(filepath.Join(d.path, logName), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	defer file.Close()

	trigger := Trigger{At: time.Now().UTC(), Role: d.role, PID: os.Getpid(), Fault: f}
	_ = json.NewEncoder(file).Encode(trigger) // a single write, so processes do not interleave
}

// Triggered returns all triggered faults, oldest first.
func (d *Dir) Triggered() ([]Trigger, error) {
	raw, err := os.ReadFile(filepath.Join(d.path, logName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading triggered faults: %w", err)
	}

	var all []Trigger
	for line := range bytes.Lines(raw) {
		var t Trigger
		if json.Unmarshal(line, &t) == nil { // a kill can truncate a line
			all = append(all, t)
		}
	}
	return all, nil
}
