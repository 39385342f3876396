package overload

import (
	"errors"
	"os"
	"sync/atomic"
	"time"
)

// sample is the result of one probe.
type sample struct {
	at    time.Time     // when the probe arrived
	delay time.Duration // how long it waited
	ahead int64         // requests that reached a handler meanwhile
	late  time.Duration // how much later than planned it was sent

	// The shedder adds these counts since the previous probe.
	admitted    int64 // reads and writes
	connections connections
}

// probe measures the queue of connections that wait for a processor.
type probe struct {
	reader, writer *os.File
	requests       *atomic.Int64 // counts the requests that have reached a handler
}

func newProbe(requests *atomic.Int64) (*probe, error) {
	reader, writer, err := os.Pipe()
	return &probe{reader: reader, writer: writer, requests: requests}, err
}

// measure sends a probe after the given time, and waits for it. It fails once the probe is closed.
func (p *probe) measure(after time.Duration) (sample, error) {
	type departure struct {
		at       time.Time
		requests int64
	}
	departed := make(chan departure, 1)
	planned := time.Now().Add(after)
	// A timer runs ahead of the queue. The reader must be asleep by then, or it would not go through the network poller.
	timer := time.AfterFunc(after, func() {
		departed <- departure{time.Now(), p.requests.Load()}
		_, _ = p.writer.Write([]byte{0}) // it fails only after close, as does the read
	})
	defer timer.Stop()
	if _, err := p.reader.Read(make([]byte, 1)); err != nil {
		return sample{}, err
	}
	now, sent := time.Now(), <-departed
	return sample{at: now, delay: now.Sub(sent.at), ahead: p.requests.Load() - sent.requests, late: sent.at.Sub(planned)}, nil
}

// close closes the writer first, which also ends a read on systems that cannot interrupt one.
func (p *probe) close() error { return errors.Join(p.writer.Close(), p.reader.Close()) }
