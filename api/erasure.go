package api

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/go-chi/chi/v5"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	erasureHeader   = "Cart-Erasure"
	uncertainHeader = "Cart-Uncertain"
	keptHeader      = "Cart-Options-Kept"
	erasedHeader    = "Cart-Options-Erased"
	eraseOptions    = "erase_options" // a query parameter, or a field of the body
)

// eraseCustomer permanently erases a customer's carts and personal data.
func (s *Server) eraseCustomer(w http.ResponseWriter, r *http.Request, customer string) {
	q, err := s.customerErasure(r, customer)
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	var later []string
	if err == nil {
		later, err = s.laterIDs(ctx, customer)
	}
	var result privacy.Erasure
	if err == nil {
		result, err = s.performCustomerErasure(ctx, q)
		noteErased(w, result.Affected)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportLaterIDs(w, later)
	reportErasure(w, !result.Affected.Empty(), result)
	w.Header()["Cart-Durability"] = durabilityHeader(r, result.Reached)
	w.WriteHeader(http.StatusNoContent)
}

// These limits keep the headers below 4 KiB together, which is the default limit of some proxies.
const (
	maxUncertainIDs = 100
	maxKeptIDs      = 25
)

func reportErasure(w http.ResponseWriter, found bool, result privacy.Erasure) {
	effect := checkout.NothingFound
	if found {
		effect = checkout.Erased
	}
	w.Header().Set(erasureHeader, string(effect))
	uncertain := firstIDs(slices.Concat(result.Uncertain.Checkouts, result.Uncertain.Carts), maxUncertainIDs)
	if len(uncertain) > 0 {
		w.Header().Set(uncertainHeader, strings.Join(uncertain, ", "))
		exchangeOf(w).ensureRecord().uncertain = uncertain // the caller may not read the header
	}
	reportOptions(w, result.Options)
}

// reportOptions sets the count even if it is 0, because its absence identifies a node of 0.11.0, which keeps all options by default.
func reportOptions(w http.ResponseWriter, options privacy.Options) {
	w.Header().Set(erasedHeader, strconv.Itoa(options.Erased))
	if kept := firstIDs(options.Kept, maxKeptIDs); len(kept) > 0 {
		w.Header().Set(keptHeader, strings.Join(kept, ", "))
	}
}

// firstIDs returns up to limit ids as text, followed by "..." if there are more.
func firstIDs(ids []rules.ID, limit int) []string {
	if len(ids) > limit {
		return append(textsOf(ids[:limit]), "...")
	}
	return textsOf(ids)
}

func textsOf(ids []rules.ID) (texts []string) {
	for _, id := range ids {
		texts = append(texts, id.String())
	}
	return texts
}

// parseErasure returns the policy that erase_options selects in r's query or body. If they disagree, true wins. It finishes
// parameters, so the caller must read any others first.
func (s *Server) parseErasure(r *http.Request, parameters *query) (policy privacy.OptionsPolicy, _ error) {
	erase, named := parameters.flag(eraseOptions), parameters.Has(eraseOptions)
	if err := parameters.finish(); err != nil {
		return policy, err
	}

	err := s.parseOptionalBody(r, []string{eraseOptions}, func(p *parser) {
		erase = p.Boolean() || erase
		named = true
	})
	switch {
	case err != nil:
		return policy, err
	case erase:
		return privacy.EraseClosedOptions, nil
	case named:
		return privacy.KeepOptions, nil
	}
	return privacy.EraseUnneededOptions, nil
}

// checkCartErasure rejects any parameter or field. An erasure cannot be undone, so it must not ignore one such as dry_run.
func (s *Server) checkCartErasure(r *http.Request) error {
	if err := parseQuery(r).finish(); err != nil {
		return err
	}
	return s.parseOptionalBody(r, nil, nil)
}

func (s *Server) customerErasure(r *http.Request, customer string) (q checkout.CustomerErasure, err error) {
	q.Durability, err = s.durabilityOf(r)
	if err != nil {
		return q, err
	}
	q.Customer = customer
	q.Options, err = s.parseErasure(r, parseQuery(r, eraseOptions))
	if err != nil {
		return q, err
	}
	return q, rules.CheckCustomer(customer)
}

func (s *Server) performCustomerErasure(ctx context.Context, q checkout.CustomerErasure) (result privacy.Erasure, _ error) {
	if s.checkouts != nil {
		return s.checkouts.EraseCustomer(ctx, q)
	}
	data, err := s.customerData(ctx, q.Customer)
	if err != nil {
		return result, err
	}
	result.Affected.Carts = data.carts
	result.Reached, err = s.service.EraseCustomer(ctx, q.Customer, q.Durability)
	return result, err
}

// performCartErasure erases a cart and scrubs its checkouts. It tells a back end about the latter even if the cart is not found.
func (s *Server) performCartErasure(ctx context.Context, w http.ResponseWriter, q *cart.Request) (store.Reached, error) {
	if s.checkouts == nil {
		return s.service.Erase(ctx, q)
	}
	reached, effect, err := s.checkouts.Erase(ctx, q)
	if effect != "" && q.Access.Trusted && q.Access.Customer == "" {
		w.Header().Set(erasureHeader, string(effect))
	}
	return reached, err
}

// eraseCheckout removes the personal data of one checkout.
func (s *Server) eraseCheckout(w http.ResponseWriter, r *http.Request) {
	var options privacy.Options
	erase := func(ctx context.Context, id checkout.ID, _ cart.Access) (*checkout.Checkout, error) {
		policy, err := s.parseErasure(r, parseQuery(r, eraseOptions))
		if err != nil {
			return nil, err
		}
		result, err := s.checkouts.EraseCheckout(ctx, id, policy)
		options = result.Options
		return result.Remains, err
	}
	c, err := s.perform(w, r, chi.URLParam(r, "checkout_id"), erase)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportOptions(w, options)
	writeJSON(w, r, http.StatusOK, CheckoutJSON(c))
}
