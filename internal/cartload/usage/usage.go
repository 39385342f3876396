// Package usage reads the CPU time, memory and version of processes, either locally or from their metrics.
package usage

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
)

// Process holds the resource use of one process.
type Process struct {
	PID        int     `json:"pid"`  // 0 if the figures come from metrics
	Name       string  `json:"name"` // the program name, or the address of its metrics
	Version    string  `json:"version,omitempty"`
	CPUSeconds float64 `json:"cpu_seconds"`               // user plus system
	PerRequest float64 `json:"cpu_us_per_request"`        // CPU time per successful request
	Memory     int64   `json:"resident_memory,omitempty"` // bytes at the end of the load
	Unknown    string  `json:"unknown,omitempty"`         // why the figures are missing, if they are

	started float64 // start time in any unit, used only to detect a restart
}

// Label returns the process's name for a table.
func (p Process) Label() string {
	if p.PID == 0 {
		return p.Name
	}
	return fmt.Sprintf("%s %d", p.Name, p.PID)
}

// Processes lists the generator first, and then the servers.
type Processes []Process

// Generator returns the generator's CPU time per request in microseconds, or 0 if it is unknown.
func (all Processes) Generator() float64 {
	if len(all) == 0 {
		return 0
	}
	return all[0].PerRequest
}

// Servers returns the servers' total CPU time per request in microseconds, or 0 if any server's is unknown.
func (all Processes) Servers() (us float64) {
	for _, p := range all[min(1, len(all)):] {
		if p.Unknown != "" {
			return 0
		}
		us += p.PerRequest
	}
	return us
}

// Divide sets each process's PerRequest, given the number of requests.
func (all Processes) Divide(requests int64) {
	for i := range all {
		all[i].PerRequest = all[i].CPUSeconds / float64(max(1, requests)) * 1e6
	}
}

// Source reads a process's resource use since it started.
type Source func() (Process, error)

// Local returns a source for a process on this machine.
func Local(pid int) Source {
	return func() (Process, error) {
		p, err := usageOf(pid)
		if err != nil {
			return p, fmt.Errorf("process %d: %w", pid, err)
		}
		return p, nil
	}
}

// Listening returns sources for the local processes that listen at the targets. It omits processes that the user may
// not inspect.
func Listening(targets []string) (sources []Source) {
	for _, pid := range serversHere(targets) {
		sources = append(sources, Local(pid))
	}
	return sources
}

// Watch reads the resource use of the generator and the sources. The returned function reads it again and returns the
// difference.
func Watch(sources []Source) func() Processes {
	sources = append([]Source{Local(os.Getpid())}, sources...)
	before := readAll(sources)
	return func() Processes {
		all := readAll(sources)
		for i, b := range before {
			unknown := cmp.Or(b.Unknown, all[i].Unknown)
			restarted := all[i].started != b.started || all[i].CPUSeconds < b.CPUSeconds
			if unknown == "" && restarted {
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

// readAll reads all sources concurrently, so that a slow one does not delay the readings of the others.
func readAll(sources []Source) Processes {
	all := make(Processes, len(sources))
	var reading sync.WaitGroup
	for i, read := range sources {
		reading.Go(func() {
			var err error
			all[i], err = read()
			if err != nil {
				all[i].Unknown = err.Error()
			}
		})
	}
	reading.Wait()
	return all
}

// Machine describes the generator's machine: host name, platform and CPU.
func Machine() string {
	host, _ := os.Hostname() // the description is useful even without a host name
	return strings.TrimSpace(fmt.Sprintf("%s %s/%s, %d cores %s", host, runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), processor()))
}
