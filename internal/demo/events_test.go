package demo

import "testing"

// A slow reader gets the latest event of each node, in order of arrival.
func TestMailbox(t *testing.T) {
	m := newMailbox()
	for i, node := range []string{"a", "b", "a", "c", "b"} {
		m.put(cartEvent{Node: node, At: float64(i) / 10})
	}
	<-m.ready
	var got string
	for _, e := range m.take() {
		got += e.Node
	}
	if got != "acb" || len(m.take()) != 0 {
		t.Errorf("took %s", got)
	}
}
