package cli

const maxBallast = 128 << 20

// ballastSize returns the size of a heap ballast: an allocation that makes the garbage collector run less often. It
// counts toward the heap, but uses no physical memory because it is never touched. The collector runs whenever the heap
// has doubled, which with few carts is all the time, and takes a tenth of a second of CPU time away from requests.
//
// The size is an eighth of the memory budget, up to maxBallast. A larger budget mostly holds idle carts, which do not make
// collections longer. The size is 0 if the operator tunes the collector with GOGC or GOMEMLIMIT.
func ballastSize(memory byteSize, environ []string) byteSize {
	if hasEnv(environ, "GOGC") || hasEnv(environ, "GOMEMLIMIT") {
		return 0
	}
	return min(memory/8, maxBallast)
}

// allocateBallast allocates a ballast in chunks. The runtime clears a whole allocation if it begins on a page that was used
// before, so a single one would sometimes become resident.
func allocateBallast(size byteSize) (chunks [][]byte) {
	const chunkSize = 1 << 20
	for left := size; left > 0; left -= chunkSize {
		chunks = append(chunks, make([]byte, min(left, chunkSize)))
	}
	return chunks
}
