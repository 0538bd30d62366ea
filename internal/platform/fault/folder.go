package fault

import (
	"bufio"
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

// Folder arms faults for all processes that share a folder: one file is one
// fault, and whoever removes the file has it. So each strikes once, in
// whichever process comes by first, even while the database is away.
type Folder struct {
	dir  string
	role string
}

// Struck is a fault that has happened, as the folder remembers it.
type Struck struct {
	At   time.Time `json:"at"`
	Role string    `json:"role"` // "web", "worker"
	PID  int       `json:"pid"`
	// Operation is the key of what was worked on; empty when it is none.
	Operation string `json:"operation,omitempty"`
	Fault
}

const (
	armedSuffix = ".armed"
	journalName = "struck.jsonl"
	// mostStruck is how many of the last strikes are listed.
	mostStruck = 200
)

// OpenFolder makes the folder when it is not there. role is what this process
// is called in the list of what has struck.
func OpenFolder(dir, role string) (*Folder, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("making the folder of faults: %w", err)
	}
	return &Folder{dir: dir, role: role}, nil
}

// Arm adds a fault that strikes the next process at its point.
func (d *Folder) Arm(f Fault) error {
	if err := f.Validate(); err != nil {
		return err
	}
	raw, err := json.Marshal(f)
	if err != nil {
		return fmt.Errorf("encoding a fault: %w", err)
	}
	// The time in front keeps the order; the file appears whole under its name.
	name := fmt.Sprintf("%020d-%s", time.Now().UnixNano(), rand.Text())
	part := filepath.Join(d.dir, name)
	if err := os.WriteFile(part, raw, 0o600); err != nil {
		return fmt.Errorf("arming a fault: %w", err)
	}
	if err := os.Rename(part, part+armedSuffix); err != nil {
		return fmt.Errorf("arming a fault: %w", err)
	}
	return nil
}

// Armed lists what has not struck yet, oldest first.
func (d *Folder) Armed() ([]Fault, error) {
	var armed []Fault
	err := d.each(func(_ string, f Fault) bool {
		armed = append(armed, f)
		return true
	})
	return armed, err
}

// each reads the armed faults until stop. One that another process has just
// taken is passed over.
func (d *Folder) each(do func(path string, f Fault) (more bool)) error {
	entries, err := os.ReadDir(d.dir) // sorted by name, which is by time
	if err != nil {
		return fmt.Errorf("looking for armed faults: %w", err)
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), armedSuffix) {
			continue
		}
		path := filepath.Join(d.dir, e.Name())
		raw, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var f Fault
		if err != nil || json.Unmarshal(raw, &f) != nil {
			return fmt.Errorf("reading the armed fault %s: it is not the JSON of a fault", path)
		}
		if !do(path, f) {
			return nil
		}
	}
	return nil
}

// Take implements Source. What cannot be read strikes nobody: a broken folder
// must not be one more way to fail.
func (d *Folder) Take(ctx context.Context, point string) (found Fault, ok bool) {
	_ = d.each(func(path string, f Fault) bool {
		if f.Point != point || os.Remove(path) != nil {
			return true // not this one, or somebody else was faster
		}
		found, ok = f, true
		return false
	})
	if ok {
		d.remember(ctx, found) // before it happens: a kill leaves no time after it
	}
	return found, ok
}

// Disarm takes back everything that has not struck.
func (d *Folder) Disarm() error {
	return d.each(func(path string, _ Fault) bool {
		_ = os.Remove(path) // it may have struck just now
		return true
	})
}

func (d *Folder) remember(ctx context.Context, f Fault) {
	about, _ := ctx.Value(aboutKey{}).(string)
	line, err := json.Marshal(Struck{At: time.Now().UTC(), Role: d.role, PID: os.Getpid(), Operation: about, Fault: f})
	if err != nil {
		return
	}
	file, err := os.OpenFile(filepath.Join(d.dir, journalName), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	defer file.Close()
	_, _ = file.Write(append(line, '\n')) // one write, so lines of two processes do not mix
}

// Struck lists the last strikes, oldest first.
func (d *Folder) Struck() ([]Struck, error) {
	all, err := d.All()
	return all[max(0, len(all)-mostStruck):], err
}

// All lists every strike there was, oldest first.
func (d *Folder) All() ([]Struck, error) {
	raw, err := os.ReadFile(filepath.Join(d.dir, journalName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading what has struck: %w", err)
	}
	var all []Struck
	lines := bufio.NewScanner(bytes.NewReader(raw))
	for lines.Scan() {
		var s Struck
		if json.Unmarshal(lines.Bytes(), &s) == nil { // a kill may have torn a line
			all = append(all, s)
		}
	}
	return all, nil
}
