package backend

import (
	"cmp"
	"encoding/json"
	"fmt"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// decodeQuote decodes the quote endpoint's response for the cart v. Any fault makes the whole response invalid, because
// leaving a part out would change the total. Holds are ignored unless p is [quote.Checkout].
//
// Foreign prices and holds, and an adjustment's invalid metadata, are ignored and reported to warn.
func decodeQuote(body []byte, p quote.Purpose, v *rules.View, warn func(*Error)) (quote.Response, *Error) {
	var top struct {
		Adjustments     json.RawMessage `json:"adjustments"`
		ShippingOptions json.RawMessage `json:"shipping_options"`
		Messages        json.RawMessage `json:"messages"`
		PrivateMetadata json.RawMessage `json:"private_metadata"`
		Holds           json.RawMessage `json:"holds"`
		Prices          json.RawMessage `json:"prices"`
		Currency        *string         `json:"currency"`
	}
	if err := decodeBody(body, &top); err != nil {
		return quote.Response{}, err
	}
	var ignoredPrices, ignoredHolds, ignoredMetadata *Error
	defer func() {
		if warning := joinWarnings(ignoredPrices, ignoredHolds, ignoredMetadata); warning != nil {
			warn(warning)
		}
	}()
	if isForeignList(top.Prices, priceField) {
		ignoredPrices = invalidf("/prices must be an array of objects with line_item_id and unit_price")
		top.Prices = nil
	}
	if isForeignList(top.Holds, holdField) {
		ignoredHolds = invalidf("/holds must be an array of objects with key, quantity and limit")
		top.Holds = nil
	}
	// An error object with status 200 must not pass for a quote without shipping and tax.
	noLists := top.Adjustments == nil && top.ShippingOptions == nil && top.Messages == nil && top.Holds == nil && top.Prices == nil
	noKnownFields := noLists && top.PrivateMetadata == nil
	if noKnownFields && hasFields(body) {
		return quote.Response{}, invalidf("the response has only unknown fields; it needs adjustments, even if that array is empty")
	}
	var r quote.Response
	var errs [6]*Error
	convertAdjustment := func(j adjustmentJSON, pointer, currency string) (quote.Adjustment, *Error) {
		return j.convert(pointer, currency, func(fault *Error) { ignoredMetadata = cmp.Or(ignoredMetadata, fault) })
	}
	r.Adjustments, errs[0] = decodeList("/adjustments", top.Adjustments, quote.MaxAdjustments, v.Currency, convertAdjustment)
	r.ShippingOptions, errs[1] = decodeList("/shipping_options", top.ShippingOptions,
		quote.MaxShippingOptions, v.Currency, shippingOptionJSON.convert)
	r.Messages, errs[2] = decodeList("/messages", top.Messages, quote.MaxMessages, v.Currency, messageJSON.convert)
	r.PrivateMetadata, errs[3] = decodePairs("/private_metadata", top.PrivateMetadata)
	if p == quote.Checkout {
		r.Holds, errs[4] = decodeList("/holds", top.Holds, len(v.Lines)+hold.MaxExtra, v.Currency, holdJSON.convert)
	}
	r.Prices, errs[5] = decodePrices(top.Prices, v)
	if err := cmp.Or(checkCurrency("", top.Currency, v.Currency), cmp.Or(errs[:]...)); err != nil {
		return quote.Response{}, err
	}
	if err := r.Check(v); err != nil {
		return quote.Response{}, invalidf("%s", detailOf(err))
	}
	return r, nil
}

// decodeList decodes an array of at most limit objects of type J, and converts each of them.
func decodeList[J, T any](
	pointer string, array json.RawMessage, limit int, currency string, convert func(j J, pointer, currency string) (T, *Error),
) ([]T, *Error) {
	all, err := elements(pointer, array)
	if err != nil {
		return nil, err
	}
	var list []T
	for i, raw := range all {
		if i == limit {
			return nil, invalidf("%s has more than %d entries", pointer, limit)
		}
		var j J
		at := fmt.Sprint(pointer, "/", i)
		if err := decodeAt(at, raw, &j); err != nil {
			return nil, err
		}
		element, err := convert(j, at, currency)
		if err != nil {
			return nil, err
		}
		list = append(list, element)
	}
	return list, nil
}

type adjustmentJSON struct {
	Type         string          `json:"type"`
	Label        string          `json:"label"`
	Amount       *int64          `json:"amount"`
	Currency     *string         `json:"currency"`
	Included     bool            `json:"included"`
	DiscountCode string          `json:"discount_code"`
	Line         string          `json:"line_item_id"`
	Metadata     json.RawMessage `json:"metadata"`
}

func (j adjustmentJSON) convert(pointer, currency string, warn func(*Error)) (quote.Adjustment, *Error) {
	amount, amountErr := requiredAmount(pointer, j.Amount, j.Currency, currency)
	line, lineErr := optionalLine(pointer, j.Line)
	a := quote.Adjustment{Type: j.Type, Label: j.Label, Amount: amount, Included: j.Included, DiscountCode: j.DiscountCode, Line: line}
	metadata, fault := decodeMetadata(pointer+"/metadata", j.Metadata)
	if fault != nil {
		warn(fault)
	}
	a.Metadata = metadata
	return a, cmp.Or(amountErr, lineErr)
}

// decodeMetadata decodes the metadata of an adjustment. It returns nil if there are no entries.
func decodeMetadata(pointer string, object json.RawMessage) (*[]rules.Pair, *Error) {
	pairs, fault := decodePairs(pointer, object)
	if len(pairs) == 0 {
		return nil, fault
	}
	if err := rules.CheckMetadata(pointer, pairs); err != nil {
		return nil, invalidf("%s: %s", pointer, detailOf(err))
	}
	return &pairs, nil
}

type priceJSON struct {
	Line      string  `json:"line_item_id"`
	UnitPrice *int64  `json:"unit_price"`
	Currency  *string `json:"currency"`
}

type linePrice struct {
	line   rules.LineID
	amount int64
}

func (j priceJSON) convert(pointer, currency string) (linePrice, *Error) {
	switch {
	case j.Line == "":
		return linePrice{}, invalidf("%s/line_item_id is missing", pointer)
	case j.UnitPrice == nil:
		return linePrice{}, invalidf("%s/unit_price is missing", pointer)
	}
	line, err := optionalLine(pointer, j.Line)
	return linePrice{line, *j.UnitPrice}, cmp.Or(err, checkCurrency(pointer, j.Currency, currency))
}

// decodePrices decodes the unit prices for the lines of v. It returns nil if there are none.
func decodePrices(array json.RawMessage, v *rules.View) (map[rules.LineID]int64, *Error) {
	list, err := decodeList("/prices", array, len(v.Lines), v.Currency, priceJSON.convert)
	if len(list) == 0 {
		return nil, err
	}
	prices := make(map[rules.LineID]int64, len(list))
	for i, p := range list {
		if _, repeated := prices[p.line]; repeated {
			return nil, invalidf("/prices/%d/line_item_id names a line that already has a price", i)
		}
		prices[p.line] = p.amount
	}
	return prices, nil
}

type shippingOptionJSON struct {
	ID       string  `json:"id"`
	Label    string  `json:"label"`
	Amount   *int64  `json:"amount"`
	Currency *string `json:"currency"`
}

func (j shippingOptionJSON) convert(pointer, currency string) (quote.ShippingOption, *Error) {
	amount, err := requiredAmount(pointer, j.Amount, j.Currency, currency)
	return quote.ShippingOption{ID: j.ID, Label: j.Label, Amount: amount}, err
}

type messageJSON struct {
	Code         string `json:"code"`
	Severity     string `json:"severity"`
	Detail       string `json:"detail"`
	DiscountCode string `json:"discount_code"`
	Line         string `json:"line_item_id"`
}

func (j messageJSON) convert(pointer, _ string) (quote.Message, *Error) {
	line, err := optionalLine(pointer, j.Line)
	return quote.Message{Code: j.Code, Severity: j.Severity, Detail: j.Detail, DiscountCode: j.DiscountCode, Line: line}, err
}

type holdJSON struct {
	Key          string `json:"key"`
	Quantity     *int64 `json:"quantity"`
	Limit        *int64 `json:"limit"`
	DiscountCode string `json:"discount_code"`
	Line         string `json:"line_item_id"`
}

func (j holdJSON) convert(pointer, _ string) (hold.Hold, *Error) {
	switch {
	case j.Quantity == nil:
		return hold.Hold{}, invalidf("%s/quantity is missing", pointer)
	case j.Limit == nil:
		return hold.Hold{}, invalidf("%s/limit is missing", pointer)
	}
	line, err := optionalLine(pointer, j.Line)
	return hold.Hold{Key: j.Key, Quantity: *j.Quantity, Limit: *j.Limit, DiscountCode: j.DiscountCode, Line: line}, err
}

func requiredAmount(pointer string, amount *int64, namedCurrency *string, currency string) (int64, *Error) {
	if amount == nil {
		return 0, invalidf("%s/amount is missing", pointer)
	}
	return *amount, checkCurrency(pointer, namedCurrency, currency)
}

func optionalLine(pointer, text string) (rules.LineID, *Error) {
	if text == "" {
		return rules.LineID{}, nil
	}
	id, err := rules.ParseLineID(text)
	if err != nil || id == (rules.LineID{}) {
		return id, invalidf("%s/line_item_id is not the id of a line in the cart", pointer)
	}
	return id, nil
}
