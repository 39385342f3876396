package gossip_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"cartd/gossip"
	"cartd/gossip/replication"
)

// statusJSON is the same status as each release encoded it. It sets some fields of every status type.
var statusJSON = map[string]string{
	"835a449": `{"wan_addr":"10.0.0.1:7948","connections":[{"peer":"b","start":"18446744073709551615"}],"core":{
		"refused_crossings":2,"placement":{"taken_over":3},"links":[{"start":"7","needs_sync":true,"lag_ns":5}],
		"regions":[{"round_trip_ns":9,"bridges":[{"last_error":"EOF","counters":{"frames_sent":4}}]}]}}`,
	"93647b8": `{"WANAddr":"10.0.0.1:7948","Connections":[{"Peer":"b","Start":18446744073709551615}],"Core":{
		"RefusedCrossings":2,"Placement":{"TakenOver":3},"Links":[{"Start":7,"NeedsSync":true,"Lag":5}],
		"Regions":[{"RoundTrip":9,"Bridges":[{"LastError":"EOF","Counters":{"frames_sent":4}}]}]}}`,
}

var decodedStatus = gossip.NodeStatus{
	WANAddr: "10.0.0.1:7948", Connections: []gossip.ConnectionStatus{{Peer: "b", Start: 1<<64 - 1}},
	Core: replication.Status{
		RefusedCrossings: 2, Placement: replication.PlacementStatus{TakenOver: 3}, Links: []replication.LinkStatus{{Start: 7, NeedsSync: true, Lag: 5}},
		Regions: []replication.RegionStatus{{RoundTrip: 9, Bridges: []replication.LinkStatus{{LastError: "EOF", Counters: replication.Counters{FramesSent: 4}}}}},
	},
}

func TestStatusJSONOfBothReleases(t *testing.T) {
	written, err := json.Marshal(decodedStatus)
	if err != nil {
		t.Fatal(err)
	}
	wantStatus(t, written)
	for release, text := range statusJSON {
		t.Run(release, func(t *testing.T) {
			wantStatus(t, []byte(text))
			var got, want any
			if err := json.Unmarshal(written, &got); err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal([]byte(text), &want); err != nil {
				t.Fatal(err)
			}
			wantSubset(t, "status", got, want)
		})
	}
}

func wantStatus(t *testing.T, text []byte) {
	t.Helper()
	var got gossip.NodeStatus
	if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got, decodedStatus) {
		t.Errorf("%s is read as %+v, %v", text, got, err)
	}
}

// wantSubset requires got to have every value of want, under exactly the same names.
func wantSubset(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for name, value := range want {
			wantSubset(t, path+"."+name, object[name], value)
		}
	case []any:
		array, _ := got.([]any)
		if len(array) != len(want) {
			t.Errorf("%s is written as %v, want %v", path, got, want)
			return
		}
		for i := range want {
			wantSubset(t, path+"[]", array[i], want[i])
		}
	default:
		if got != want {
			t.Errorf("%s is written as %#v, want %#v", path, got, want)
		}
	}
}
