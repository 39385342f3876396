package api

import "testing"

func TestOrderNamesThePaymentThatPaid(t *testing.T) {
	m := openFullShop(t)
	c := m.paying(m.customerScene())
	path := checkoutsRoute + "/" + c.checkout
	m.do("PATCH", path+"/payments/1", `{"reference":"pi_1"}`, m.storefront...).want(200)
	m.do("POST", path+"/payments/1/fail", "", m.storefront...).want(200)
	m.do("POST", path+"/payments", "", m.storefront...).want(201)
	m.do("PATCH", path+"/payments/2", `{"reference":"pi_2"}`, m.storefront...).want(200)
	m.do("POST", path+"/payments/1/fail", "", m.storefront...).want(200).wantContains(`"reference":"pi_1"`)

	key := `"idempotency_key":"cartd_` + c.checkout
	paid := `"payment":{"attempt":1,"state":"completed",` + key + `_1","reference":"pi_1"`
	other := `"other_payments":[{"attempt":2,"state":"cancelled",` + key + `_2","reference":"pi_2"`
	m.do("POST", path+"/complete", `{"attempt":1}`, m.storefront...).want(200).wantContains(paid, other)
	for _, path := range []string{path, checkoutsRoute, "/v1/customers/" + c.customer} {
		m.do("GET", path, "", m.admin...).want(200).wantContains(paid, other)
	}
	m.do("GET", path, "", c.credentials...).want(200).wantContains(`"payment":{"attempt":1,"state":"completed"`).wantOmits("pi_", "other_payments")
}
