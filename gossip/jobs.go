package gossip

import (
	"context"
	"sync"
)

// jobs runs work that may block, such as database reads. The jobs of one peer run one at a time, in order. They never
// wait for the jobs of another peer.
type jobs struct {
	ctx     context.Context // passed to each job
	running sync.WaitGroup

	mu      sync.Mutex
	started bool
	queues  map[uint64][]func(context.Context) // by peer; an entry exists while jobs are queued or running
}

// newJobs returns a job runner that runs nothing before start is called or after ctx is done.
func newJobs(ctx context.Context) *jobs {
	return &jobs{ctx: ctx, queues: make(map[uint64][]func(context.Context))}
}

// spawn appends job to the peer's queue. It drops the job if the runner's context is done.
func (j *jobs) spawn(peer uint64, job func(context.Context)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.ctx.Err() != nil {
		return
	}
	queue, running := j.queues[peer]
	j.queues[peer] = append(queue, job)
	if j.started && !running {
		j.running.Go(func() { j.run(peer) })
	}
}

// start begins running the queued jobs. Later jobs run as they are spawned.
func (j *jobs) start() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.started = true
	for peer := range j.queues {
		j.running.Go(func() { j.run(peer) })
	}
}

// run runs the peer's jobs until its queue is empty.
func (j *jobs) run(peer uint64) {
	for job := j.next(peer); job != nil; job = j.next(peer) {
		job(j.ctx)
	}
}

func (j *jobs) next(peer uint64) (job func(context.Context)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	queue := j.queues[peer]
	if len(queue) == 0 || j.ctx.Err() != nil {
		delete(j.queues, peer)
		return nil
	}
	job, queue[0] = queue[0], nil
	j.queues[peer] = queue[1:]
	return job
}

// wait blocks until no job is running. The runner's context must already be done.
func (j *jobs) wait() {
	j.mu.Lock()   // waits out a concurrent spawn; later calls see the canceled context
	j.mu.Unlock() //nolint:staticcheck // the empty critical section is a barrier
	j.running.Wait()
}
