package mailsim

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// journal is an append-only file. Each record is a line of JSON, the raw message and a newline:
//
//	{"id":7,"time":"…","from":"shop@example.com","to":["a@example.com"],"size":1234}
//	<1234 bytes>
//
// Clearing the inbox replaces the contents with a marker such as {"next":8}.
type journal struct {
	file *os.File
	end  int64
}

// clearMarker preserves the next ID when the journal is cleared.
type clearMarker struct {
	Next int64 `json:"next"`
}

func openJournal(path string, log *slog.Logger, s *store) (*journal, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("mailsim: creating journal directory: %w", err)
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("mailsim: opening journal: %w", err)
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		file.Close()
		return nil, fmt.Errorf("mailsim: journal %s is in use by another process: %w", path, err)
	}
	j := &journal{file: file}
	if err := j.replay(s); err != nil {
		_ = j.close()
		return nil, fmt.Errorf("mailsim: reading journal %s: %w", path, err)
	}

	// A crash can leave a partial record. It was never acknowledged, so it is safe to drop.
	if info, err := file.Stat(); err == nil && info.Size() > j.end {
		log.Warn("dropping partial record", "journal", path, "bytes", info.Size()-j.end)
		if err := file.Truncate(j.end); err != nil {
			_ = j.close()
			return nil, fmt.Errorf("mailsim: truncating journal %s: %w", path, err)
		}
	}
	return j, nil
}

func (j *journal) corrupt(reason string) error {
	return fmt.Errorf("corrupt record at byte %d: %s; delete the file to start with an empty inbox", j.end, reason)
}

// replay loads all complete records into s and sets j.end to the end of the last one.
func (j *journal) replay(s *store) error {
	r := bufio.NewReaderSize(j.file, 1<<20)
	for {
		line, err := r.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		var record struct {
			envelope
			clearMarker
		}
		if err := json.Unmarshal(line, &record); err != nil {
			return j.corrupt(err.Error())
		}
		if record.Next > 0 {
			s.reset(record.Next)
			j.end += int64(len(line))
			continue
		}
		if record.ID < s.nextID || record.Size < 0 || record.Size > MaxMessageBytes {
			return j.corrupt("invalid ID or size")
		}
		raw := make([]byte, record.Size+1)
		if _, err := io.ReadFull(r, raw); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		} else if err != nil {
			return err
		}
		if raw[record.Size] != '\n' {
			return j.corrupt("size does not match content")
		}
		s.restore(record.envelope, j.end+int64(len(line)), raw[:record.Size])
		j.end += int64(len(line)) + record.Size + 1
	}
}

// append writes a record and returns the offset of its raw message.
// It does not fsync: the journal survives a process crash, but not a power failure.
func (j *journal) append(env envelope, raw []byte) (int64, error) {
	line, err := json.Marshal(env)
	if err != nil {
		return 0, err
	}
	record := slices.Concat(line, []byte("\n"), raw, []byte("\n"))
	if _, err := j.file.WriteAt(record, j.end); err != nil {
		_ = j.file.Truncate(j.end) // Remove the partial record.
		return 0, err
	}
	offset := j.end + int64(len(line)) + 1
	j.end += int64(len(record))
	return offset, nil
}

func (j *journal) read(offset, size int64) ([]byte, error) {
	raw := make([]byte, size)
	if _, err := j.file.ReadAt(raw, offset); err != nil {
		return nil, fmt.Errorf("reading message from journal: %w", err)
	}
	return raw, nil
}

func (j *journal) clear(nextID int64) error {
	line, err := json.Marshal(clearMarker{Next: nextID})
	if err != nil {
		return err
	}
	if err := j.file.Truncate(0); err != nil {
		return err
	}
	n, err := j.file.WriteAt(append(line, '\n'), 0)
	j.end = int64(n)
	return err
}

func (j *journal) close() error {
	_ = syscall.Flock(int(j.file.Fd()), syscall.LOCK_UN) // A child between fork and exec shares the descriptor.
	return j.file.Close()
}
