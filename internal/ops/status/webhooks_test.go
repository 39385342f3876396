package status

import (
	"slices"
	"testing"
	"time"
)

func TestWebhookFindings(t *testing.T) {
	recent := healthy().Time.Add(-time.Minute)
	for says, webhooks := range map[string]Webhooks{
		"": {Unsent: 2, OldestUnsent: recent, Failed: 4}, // as release 0.6.0 reports failures
		"failed and waiting for a retry: 1 (status 403); see cartd webhooks list": {
			Unsent: 2, OldestUnsent: recent, Retrying: 1, RetryCause: "status 403",
		},
	} {
		doc := healthy()
		doc.Checkout = &Checkout{Webhooks: webhooks}
		var want []Finding
		if says != "" {
			want = []Finding{{Level: OK, About: "webhooks", Says: says}}
		}
		if got := Judge(doc); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
