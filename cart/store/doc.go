// Package store defines the contract between the cart service and its storage.
//
// A [Store] loads carts, commits changes by joining them into the stored state, purges expired carts and lists
// versions for anti-entropy. Packages sqlite and postgres implement it, and package storetest checks an
// implementation.
//
// Store cannot gain methods without breaking its implementations, so further capabilities are optional interfaces,
// such as [Lister] and [Scrubber]. Callers find them with [As]. An implementation should assert each one that it
// provides, so that renaming a method fails to compile:
//
//	var _ store.Lister = (*Store)(nil)
//
// A store that wraps another should implement [Wrapper], or it hides the wrapped store's capabilities. Calls to
// those go directly to the wrapped store, unless the wrapper implements them itself.
package store
