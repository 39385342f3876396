package cart

import (
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// The aliases in this file keep released programs compiling. Code in this module imports the names from their packages.

// Types that have moved to package rules, where they are documented.
//
// Deprecated: Use the names in package rules.
//
//nolint:revive // each is documented under its new name
type (
	State         = rules.State
	OperationID   = rules.OperationID
	ID            = rules.ID
	LineID        = rules.LineID
	Token         = rules.Token
	Money         = rules.Money
	Pair          = rules.Pair
	Limits        = rules.Limits
	Catalogue     = rules.Catalogue
	Context       = rules.Context
	View          = rules.View
	LineView      = rules.LineView
	Reason        = rules.Reason
	Error         = rules.Error
	StepError     = rules.StepError
	Step          = rules.Step
	StepResult    = rules.StepResult
	Command       = rules.Command
	Add           = rules.Add
	Set           = rules.Set
	Decrement     = rules.Decrement
	Remove        = rules.Remove
	Clear         = rules.Clear
	Describe      = rules.Describe
	PutCode       = rules.PutCode
	RemoveCode    = rules.RemoveCode
	Update        = rules.Update
	LineRef       = rules.LineRef
	Details       = rules.Details
	MetadataPatch = rules.MetadataPatch
	MetadataEdit  = rules.MetadataEdit
)

// Constants that have moved to package rules.
//
// Deprecated: Use the names in package rules.
const (
	NotFound            = rules.NotFound
	LineNotFound        = rules.LineNotFound
	Expired             = rules.Expired
	Invalid             = rules.Invalid
	WrongCurrency       = rules.WrongCurrency
	TooManyLines        = rules.TooManyLines
	QuantityExceeded    = rules.QuantityExceeded
	TooLarge            = rules.TooLarge
	TooManyOperations   = rules.TooManyOperations
	PreconditionFailed  = rules.PreconditionFailed
	OperationReused     = rules.OperationReused
	MalformedContext    = rules.MalformedContext
	NotDurable          = rules.NotDurable
	ContextUnavailable  = rules.ContextUnavailable
	Unavailable         = rules.Unavailable
	ServiceOverCapacity = rules.ServiceOverCapacity

	MaxSKU           = rules.MaxSKU
	MaxTitle         = rules.MaxTitle
	MaxImageURL      = rules.MaxImageURL
	MaxNote          = rules.MaxNote
	MaxEmail         = rules.MaxEmail
	MaxCode          = rules.MaxCode
	MaxCodes         = rules.MaxCodes
	MaxOptions       = rules.MaxOptions
	MaxOptionName    = rules.MaxOptionName
	MaxOptionValue   = rules.MaxOptionValue
	MaxMetadata      = rules.MaxMetadata
	MaxMetadataName  = rules.MaxMetadataName
	MaxMetadataValue = rules.MaxMetadataValue
	MaxPrice         = rules.MaxPrice
	MaxOperations    = rules.MaxOperations
	MaxOperationKey  = rules.MaxOperationKey

	TimeToLive  = rules.TimeToLive
	TimeToPurge = rules.TimeToPurge
	RetryWindow = rules.RetryWindow
)

// Variables that have moved to package rules.
//
// Deprecated: Use the names in package rules.
var (
	DefaultLimits  = rules.DefaultLimits
	LastID         = rules.LastID
	ErrNotFound    = rules.ErrNotFound
	ErrMalformedID = rules.ErrMalformedID
)

// NewID is the former name of [rules.NewID].
//
// Deprecated: Use [rules.NewID].
func NewID() ID { return rules.NewID() }

// ParseID is the former name of [rules.ParseID].
//
// Deprecated: Use [rules.ParseID].
func ParseID(text string) (ID, error) { return rules.ParseID(text) }

// LineOf is the former name of [rules.LineOf].
//
// Deprecated: Use [rules.LineOf].
func LineOf(key string) (id LineID, sku string) { return rules.LineOf(key) }

// ParseLineID is the former name of [rules.ParseLineID].
//
// Deprecated: Use [rules.ParseLineID].
func ParseLineID(text string) (LineID, error) { return rules.ParseLineID(text) }

// NewToken is the former name of [rules.NewToken].
//
// Deprecated: Use [rules.NewToken].
func NewToken() Token { return rules.NewToken() }

// ParseToken is the former name of [rules.ParseToken].
//
// Deprecated: Use [rules.ParseToken].
func ParseToken(text string) (Token, error) { return rules.ParseToken(text) }

// ParseContext is the former name of [rules.ParseContext].
//
// Deprecated: Use [rules.ParseContext].
func ParseContext(cart ID, text string) (*Context, error) { return rules.ParseContext(cart, text) }

// Version is the former name of [rules.Version].
//
// Deprecated: Use [rules.Version].
func Version(s *State) uint64 { return rules.Version(s) }

// Types that have moved to package store, where they are documented.
//
// Deprecated: Use the names in package store.
//
//nolint:revive // each is documented under its new name
type (
	Store         = store.Store
	Change        = store.Change
	ExpiryCounter = store.ExpiryCounter
	Scrubber      = store.Scrubber
	Lister        = store.Lister
	Query         = store.Query
	Position      = store.Position
	Listed        = store.Listed
	RefusedError  = store.RefusedError
	StoredVersion = store.StoredVersion
	Replication   = store.Replication
	Durability    = store.Durability
	Reached       = store.Reached
)

// Constants that have moved to package store.
//
// Deprecated: Use the names in package store.
const (
	Default    = store.Default
	Database   = store.Database
	AllRegions = store.AllRegions
)

// Errors that have moved to package store.
//
// Deprecated: Use the names in package store. ErrNoRoom is [store.ErrUnavailable].
var (
	ErrDamaged    = store.ErrDamaged
	ErrIncomplete = store.ErrIncomplete
	ErrNewer      = store.ErrNewer
	ErrEmptied    = store.ErrEmptied
	ErrUnlisted   = store.ErrUnlisted
	ErrNoRoom     = store.ErrUnavailable
)

// InRegions is the former name of [store.InRegions].
//
// Deprecated: Use [store.InRegions].
func InRegions(n int) Durability { return store.InRegions(n) }

// ParseDurability is the former name of [store.ParseDurability].
//
// Deprecated: Use [store.ParseDurability].
func ParseDurability(s string) (Durability, error) { return store.ParseDurability(s) }

// VersionHash is the former name of [store.VersionHash].
//
// Deprecated: Use [store.VersionHash].
func VersionHash(id ID, s *crdt.State) uint64 { return store.VersionHash(id, s) }
