// Command statusmetrics prints the metrics of a node whose status has every optional part. No real node shows them all at
// once. It must compile with both this checkout and the latest release.
package main

import (
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"reflect"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"cartd/internal/node/metrics"
	"cartd/internal/ops/status"
)

func main() {
	var doc status.Document
	fill(reflect.ValueOf(&doc).Elem())
	doc.Checkout.NotSetUp = false

	registry := metrics.NewRegistry(func() *status.Document { return &doc }, new(metrics.Losses))
	registry.MustRegister(metrics.Certificate(time.Now))
	page := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	if page.Code != http.StatusOK {
		log.Fatal(page.Body)
	}
	fmt.Print(page.Body)
}

// fill gives every exported part of v a value other than zero.
func fill(v reflect.Value) {
	if !v.CanSet() {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Pointer:
		v.Set(filled(v.Type().Elem()).Addr())
	case reflect.Slice:
		v.Set(reflect.Append(v, filled(v.Type().Elem())))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(filled(v.Type().Key()), filled(v.Type().Elem()))
	case reflect.String:
		v.SetString("sample")
	case reflect.Bool:
		v.SetBool(true)
	default:
		if one := reflect.ValueOf(1); one.CanConvert(v.Type()) {
			v.Set(one.Convert(v.Type()))
		}
	}
}

func filled(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	fill(v)
	return v
}
