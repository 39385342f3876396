package client_test

import (
	"io"
	"net/http"
	"reflect"
	"testing"

	"cartd/api/client"
)

// backEndOf returns a client whose requests go to handle.
func backEndOf(handle http.HandlerFunc) *client.BackEnd {
	b := check(client.NewBackEnd("http://cartd.test", "key"))
	b.HTTP = inProcess{handle}
	return b
}

func TestIncompleteErasureIsAnError(t *testing.T) {
	want := client.Report{
		UnsearchedRegions: []string{"asia", "a, b"}, Erasure: "erased", Uncertain: []string{"u"},
		OptionsErased: 2, OptionsKept: []string{"k1", "k2"}, Truncated: true,
	}
	for _, status := range []int{http.StatusConflict, http.StatusNoContent} { // a node of 0.12.0 responds with 204
		requests := 0
		b := backEndOf(func(w http.ResponseWriter, _ *http.Request) {
			requests++
			w.Header().Set("Cart-Unsearched-Regions", "asia, a%2C%20b")
			w.Header().Set("Cart-Erasure", "erased")
			w.Header().Set("Cart-Uncertain", "u")
			w.Header().Set("Cart-Options-Erased", "2")
			w.Header().Set("Cart-Options-Kept", "k1, k2, ...")
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `{"type":"/problems/erasure-incomplete","status":409}`)
		})

		var report client.Report
		err := b.EraseGuest(t.Context(), "ada@shop.example", client.ReportTo(&report))
		if client.ProblemTypeOf(err) != client.ProblemErasureIncomplete || requests != 1 || !reflect.DeepEqual(report, want) {
			t.Errorf("status %d: got %v and %+v after %d requests", status, err, report, requests)
		}
	}
}

func TestListAndMergeReportUnsearchedRegions(t *testing.T) {
	b := backEndOf(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cart-Unsearched-Regions", "asia")
		_, _ = io.WriteString(w, `{"carts":[]}`)
	})

	var ofList, ofMerge client.Report
	check(b.ListCarts(t.Context(), nil, client.ReportTo(&ofList)))
	check(b.MergeCustomer(t.Context(), "new", client.CustomerMerge{FromCustomerID: "old"}, client.ReportTo(&ofMerge)))
	for _, got := range []client.Report{ofList, ofMerge} {
		if want := (client.Report{UnsearchedRegions: []string{"asia"}}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
