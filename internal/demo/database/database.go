package database

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"sync"
)

// Database is the database of one region. It is safe for concurrent use.
type Database struct {
	Region string
	Name   string

	server *Server

	mu      sync.Mutex
	stopped bool
	conns   map[net.Conn]*Proxy // both ends of every relayed connection
}

func newDatabase(server *Server, region, name string) *Database {
	return &Database{Region: region, Name: name, server: server, conns: make(map[net.Conn]*Proxy)}
}

// PSQL returns the start of a shell command that connects to the database, even while it is stopped. It has no password.
func (d *Database) PSQL() string { return d.server.psql(d.Name) }

// Stopped reports whether the nodes are cut off from the database.
func (d *Database) Stopped() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stopped
}

// Stop closes the nodes' connections, and rejects new ones until [Database.Start].
func (d *Database) Stop() {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.stopped = true
	for conn := range d.conns {
		_ = conn.Close() // its relay may have closed it already
	}
}

// Start lets the nodes connect again.
func (d *Database) Start() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stopped = false
}

// Connect returns a proxy for one process of a node, after checking that the proxy's URL leads to this database and to no
// other. The caller must close it.
func (d *Database) Connect(ctx context.Context) (*Proxy, error) {
	p, err := d.listen(ctx)
	if err != nil {
		return nil, err
	}

	var reached string
	err = withDB(p.URL, func(db *sql.DB) error {
		return db.QueryRowContext(ctx, "SELECT current_database()").Scan(&reached)
	})
	if err == nil && reached != d.Name {
		err = fmt.Errorf("its URL leads to the database %q instead", reached)
	}
	if err != nil {
		p.Close()
		return nil, fmt.Errorf("cannot use the database %s: %w", d.Name, err)
	}

	p.endCheck()
	return p, nil
}
