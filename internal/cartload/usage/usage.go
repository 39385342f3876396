// Package usage reads the CPU time, memory and version of processes, on this machine or from their metrics.
package usage

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
)

// Process is what a process needed.
type Process struct {
	PID        int     `json:"pid"`  // 0: it is known by its metrics
	Name       string  `json:"name"` // of the program, or the address of its metrics
	Version    string  `json:"version,omitempty"`
	CPUSeconds float64 `json:"cpu_seconds"`               // user and system
	PerRequest float64 `json:"cpu_us_per_request"`        // of those answered
	Memory     int64   `json:"resident_memory,omitempty"` // bytes, at the end
	Unknown    string  `json:"unknown,omitempty"`         // why there are no figures

	started float64 // in any unit: it tells a restart
}

// Label names a server in a table.
func (p Process) Label() string {
	if p.PID == 0 {
		return p.Name
	}
	return fmt.Sprintf("%s %d", p.Name, p.PID)
}

// Processes are the generator, which comes first, and the servers.
type Processes []Process

// Generator returns its CPU time for a request in microseconds, or 0 if that is not known.
func (all Processes) Generator() float64 {
	if len(all) == 0 {
		return 0
	}
	return all[0].PerRequest
}

// Servers returns their CPU time for a request in microseconds, or 0 unless that of each is known.
func (all Processes) Servers() (us float64) {
	for _, p := range all[min(1, len(all)):] {
		if p.Unknown != "" {
			return 0
		}
		us += p.PerRequest
	}
	return us
}

// Divide works out the CPU time for each of so many requests.
func (all Processes) Divide(requests int64) {
	for i := range all {
		all[i].PerRequest = all[i].CPUSeconds / float64(max(1, requests)) * 1e6
	}
}

// Source reads what a process has needed since it started.
type Source func() (Process, error)

// Local is a process of this machine.
func Local(pid int) Source {
	return func() (Process, error) {
		p, err := usageOf(pid)
		if err != nil {
			return p, fmt.Errorf("process %d: %w", pid, err)
		}
		return p, nil
	}
}

// Listening returns the processes of this machine that listen at targets, as far as they may be looked at.
func Listening(targets []string) (sources []Source) {
	for _, pid := range serversHere(targets) {
		sources = append(sources, Local(pid))
	}
	return sources
}

// Watch reads the generator and the servers. The function that it returns reads them again, and tells what they needed meanwhile.
func Watch(sources []Source) func() Processes {
	sources = append([]Source{Local(os.Getpid())}, sources...)
	before := readAll(sources)
	return func() Processes {
		all := readAll(sources)
		for i, b := range before {
			unknown := cmp.Or(b.Unknown, all[i].Unknown)
			if unknown == "" && (all[i].started != b.started || all[i].CPUSeconds < b.CPUSeconds) {
				unknown = "it was restarted"
			}
			all[i].CPUSeconds -= b.CPUSeconds
			if unknown != "" {
				all[i] = Process{PID: b.PID, Name: b.Name, Version: b.Version, Unknown: unknown}
			}
		}
		return all
	}
}

// readAll reads all at once, so that a slow one does not add to the time of the others.
func readAll(sources []Source) Processes {
	all := make(Processes, len(sources))
	var reading sync.WaitGroup
	for i, read := range sources {
		reading.Go(func() {
			var err error
			if all[i], err = read(); err != nil {
				all[i].Unknown = err.Error()
			}
		})
	}
	reading.Wait()
	return all
}

// Machine describes the one that the generator runs on.
func Machine() string {
	host, _ := os.Hostname() // the rest is worth telling without
	return strings.TrimSpace(fmt.Sprintf("%s %s/%s, %d cores %s", host, runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), processor()))
}
