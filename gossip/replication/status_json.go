package replication

import "cartd/internal/base/dualjson"

// Version 0.1.0 encoded the status types with their JSON tags, and 0.2.0 had no tags. The methods in this file
// keep programs that were written for either release working.

// MarshalJSON writes each field under both its tag and its Go name.
func (s Status) MarshalJSON() ([]byte, error) {
	type fields Status
	return dualjson.Marshal(fields(s))
}

// UnmarshalJSON reads each field by its tag or its Go name.
func (s *Status) UnmarshalJSON(data []byte) error {
	type fields Status
	return dualjson.Unmarshal(data, (*fields)(s))
}

// MarshalJSON writes each field under both its tag and its Go name.
func (s PlacementStatus) MarshalJSON() ([]byte, error) {
	type fields PlacementStatus
	return dualjson.Marshal(fields(s))
}

// UnmarshalJSON reads each field by its tag or its Go name.
func (s *PlacementStatus) UnmarshalJSON(data []byte) error {
	type fields PlacementStatus
	return dualjson.Unmarshal(data, (*fields)(s))
}

// MarshalJSON writes each field under both its tag and its Go name.
func (s LinkStatus) MarshalJSON() ([]byte, error) {
	type fields LinkStatus
	return dualjson.Marshal(fields(s))
}

// UnmarshalJSON reads each field by its tag or its Go name.
func (s *LinkStatus) UnmarshalJSON(data []byte) error {
	type fields LinkStatus
	return dualjson.Unmarshal(data, (*fields)(s))
}

// MarshalJSON writes each field under both its tag and its Go name.
func (s RegionStatus) MarshalJSON() ([]byte, error) {
	type fields RegionStatus
	return dualjson.Marshal(fields(s))
}

// UnmarshalJSON reads each field by its tag or its Go name.
func (s *RegionStatus) UnmarshalJSON(data []byte) error {
	type fields RegionStatus
	return dualjson.Unmarshal(data, (*fields)(s))
}
