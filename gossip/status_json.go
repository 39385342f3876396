package gossip

import "cartd/internal/base/dualjson"

// Version 0.1.0 encoded the status types by their JSON tags, and 0.2.0 had no tags. These methods keep
// programs written for either release working.

// MarshalJSON writes each field under both its tag and its Go name.
func (s NodeStatus) MarshalJSON() ([]byte, error) {
	type fields NodeStatus
	return dualjson.Marshal(fields(s))
}

// UnmarshalJSON reads each field by its tag or its Go name.
func (s *NodeStatus) UnmarshalJSON(data []byte) error {
	type fields NodeStatus
	return dualjson.Unmarshal(data, (*fields)(s))
}

// MarshalJSON writes each field under both its tag and its Go name.
func (s ConnectionStatus) MarshalJSON() ([]byte, error) {
	type fields ConnectionStatus
	return dualjson.Marshal(fields(s))
}

// UnmarshalJSON reads each field by its tag or its Go name.
func (s *ConnectionStatus) UnmarshalJSON(data []byte) error {
	type fields ConnectionStatus
	return dualjson.Unmarshal(data, (*fields)(s))
}
