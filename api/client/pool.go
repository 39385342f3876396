package client

import (
	"net/http"
	"sync"
)

// maxIdlePerNode is how many connections to one node stay open between requests. The default of 2 would make a busy shop open one
// for most requests.
const maxIdlePerNode = 100

// stockTransport is http.DefaultTransport as the program started with it.
var stockTransport, _ = http.DefaultTransport.(*http.Transport)

// pooledTransport is shared by all clients, so that one that is created for each request leaves no connections behind. It is cloned
// at its first use, and so has the program's settings, such as a private CA.
var pooledTransport = sync.OnceValue(func() *http.Transport {
	t := stockTransport.Clone()
	t.MaxIdleConnsPerHost = max(t.MaxIdleConnsPerHost, maxIdlePerNode)
	return t
})

// defaultClient returns http.DefaultClient, with a larger pool unless the program has replaced its transport, as tracing does.
func defaultClient() *http.Client {
	current, isPlain := http.DefaultTransport.(*http.Transport)
	if http.DefaultClient.Transport != nil || !isPlain || current != stockTransport {
		return http.DefaultClient
	}

	pooled := *http.DefaultClient
	pooled.Transport = pooledTransport()
	return &pooled
}
