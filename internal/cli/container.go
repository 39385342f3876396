package cli

import (
	"context"
	"log/slog"
	"math"
	"runtime/debug"
	"sync"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"cartd/internal/base/offheap"
	"cartd/internal/base/retry"
)

// Estimates that fit a node into its container.
const (
	// fixedMemory is for the program, the store's caches and the smallest failover buffer.
	fixedMemory = 128 << 20
	// minFittedMemory is the smallest budget for carts that fitting chooses.
	minFittedMemory = 8 << 20
	// connectionMemory is for one client connection with an event stream.
	connectionMemory = 64 << 10
	// minFittedConnections is the lowest --max-connections that fitting chooses.
	minFittedConnections = 300
	// codeMemory is for the program's code, which the container counts but Go does not.
	codeMemory = 32 << 20
	// sqliteMemory is for SQLite's page caches, which are outside the Go heap.
	sqliteMemory = 32 << 20
)

// memoryLimit returns the limit that a provider reports, or 0 if there is none or it is unknown.
func memoryLimit(provider memlimit.Provider) byteSize {
	limit, err := provider()
	if err != nil || limit > math.MaxInt64 {
		return 0
	}
	return byteSize(limit)
}

// budgetWithin returns the largest --memory with which a node stays within limit.
func budgetWithin(limit byteSize) byteSize {
	// Carts take up to twice their budget, the failover buffer five sixteenths, and garbage an eighth.
	const mib = 1 << 20
	return max((limit-fixedMemory)/5*2/mib*mib, minFittedMemory)
}

// fitIntoMachine lowers the default of --memory if the machine has too little RAM for it. It leaves the other limits alone,
// because a machine may swap, and lowering them would reject clients that it can serve.
func (c *config) fitIntoMachine(ram byteSize, given func(flag string) bool, log *slog.Logger) {
	fits := budgetWithin(ram)
	if ram == 0 || given("memory") || c.memory <= fits {
		return
	}
	c.memory = fits
	log.Info("lowered the default of --memory to fit the machine", "memory", c.memory.String(), "ram", (ram >> 20 << 20).String())
}

// fitInto lowers the defaults that cannot fit into a container with the given memory limit. It never changes a setting
// that the operator has made, and changes nothing if the operator has sized the node with --memory.
func (c *config) fitInto(limit byteSize, given func(flag string) bool, log *slog.Logger) {
	if limit == 0 {
		return
	}
	fits := budgetWithin(limit)
	if given("memory") && c.memory > max(fits, limit/2) {
		log.Warn("--memory is too large for the container, so the node may be killed when carts fill it; remove the setting or raise the limit",
			"memory", c.memory.String(), "container_limit", limit.String(), "fits", fits.String())
	}
	if given("memory") || c.memory <= fits {
		return
	}
	c.memory = fits
	log.Info("lowered the default of --memory to fit the container", "memory", c.memory.String(), "container_limit", limit.String())
	p := &c.public
	room := max((limit-fixedMemory-fits)/connectionMemory, minFittedConnections)
	setByOperator := given("max-connections") || given("max-streams")
	if room < byteSize(p.maxConnections) && !setByOperator {
		p.maxConnections, p.maxStreams = int(room), int(room)*p.maxStreams/p.maxConnections
		log.Info("lowered the defaults of --max-connections and --max-streams to fit the container",
			"max_connections", p.maxConnections, "max_streams", p.maxStreams, "container_limit", limit.String())
	}
}

// goMemoryLimit returns Go's soft memory limit in a container. Go does not count the memory that is mapped outside its
// heap, and does count the ballast, which is never touched. The lower bound keeps the collector from running constantly.
func goMemoryLimit(container, outsideHeap, ballast byteSize) int64 {
	return int64(max(container/10*9-outsideHeap, container/4) + ballast)
}

// followContainer keeps Go's memory limit within the container's while idle carts come and go, until stop is called. It
// does nothing without a container limit, or if the operator has set GOMEMLIMIT.
func (c *config) followContainer(limit, ballast byteSize, environ []string) (stop func()) {
	if hasEnv(environ, "GOMEMLIMIT") || limit == 0 {
		return func() {}
	}
	fixed := byteSize(codeMemory)
	if c.databaseURL == "" {
		fixed += sqliteMemory
	}
	update := func() int64 {
		return debug.SetMemoryLimit(goMemoryLimit(limit, fixed+byteSize(offheap.Mapped()), ballast))
	}
	before := update()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, 250*time.Millisecond) {
			update()
		}
	})
	return func() {
		cancel()
		running.Wait()
		debug.SetMemoryLimit(before)
	}
}
