package driver

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"
)

// ErrNoHTTP2 is returned if the server responds with HTTP/1.1 although HTTP/2 was requested.
var ErrNoHTTP2 = errors.New("the server does not support HTTP/2")

// OnlyHTTP2 returns a protocol set that allows only HTTP/2, with or without TLS.
func OnlyHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP2(true)
	p.SetUnencryptedHTTP2(true)
	return p
}

// exchangeHTTP2 sends a request and reads its response. It uses an [http.ClientConn] directly, because a Transport
// would retry requests on its own.
func (c *Client) exchangeHTTP2(q Request, deadline time.Time) (Response, error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	scheme := "http"
	if c.tls != nil {
		scheme = "https"
	}
	request, err := http.NewRequestWithContext(ctx, q.Method, scheme+"://"+c.host+c.path+q.Path, strings.NewReader(q.Body))
	if err != nil {
		return Response{}, err
	}
	for _, f := range q.Header {
		request.Header.Add(f.Name, f.Value)
	}
	if c.h2 == nil || c.h2.Available() == 0 {
		c.Close()
		t := &http.Transport{
			DialContext:        c.Dial,
			TLSClientConfig:    &tls.Config{RootCAs: c.Roots},
			Protocols:          OnlyHTTP2(),
			DisableCompression: true,
		}
		c.h2, err = t.NewClientConn(ctx, scheme, c.address)
		if err != nil {
			return Response{}, err
		}
	}
	response, err := c.h2.RoundTrip(request)
	if err != nil {
		c.Close()
		return Response{}, err
	}
	defer response.Body.Close()
	if response.ProtoMajor != 2 {
		return Response{}, ErrNoHTTP2
	}
	c.used = time.Now()
	return c.read(response)
}
