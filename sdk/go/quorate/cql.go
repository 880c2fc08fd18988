package quorate

import (
	"encoding/json"
	"strings"
)

// RandomPassword is the handle of a fresh random password that nobody keeps.
const RandomPassword = "{quorate:random-password}"

// DefaultPassword is the handle of the password that Cassandra gives its role `cassandra`.
const DefaultPassword = "{quorate:default-password}"

// QuoteString returns text as a CQL string literal. Do not quote a handle.
func QuoteString(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// QuoteName returns name as a quoted CQL identifier, which keeps its case.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// CQLLogin is a role to log in as.
type CQLLogin struct {
	User     string `json:"user"`
	Password string `json:"password"` // a handle: a secret argument's value, or DefaultPassword
}

// CQLOptions are the coordinator, login and limits of a statement.
type CQLOptions struct {
	Node        string    `json:"node,omitempty"`        // any member, or a target for a change; empty: this node
	Consistency string    `json:"consistency,omitempty"` // empty: `LOCAL_QUORUM`
	Login       *CQLLogin `json:"login,omitempty"`       // replaces the job's CQL login
	Loopback    bool      `json:"loopback,omitempty"`    // 127.0.0.1 on the node, through SSH
	TimeoutMS   *int64    `json:"timeout-ms,omitempty"`  // made by Limit; nil: one minute
}

// CQLRows are the result of a statement.
type CQLRows struct {
	Columns  []string `json:"columns"`
	Rows     [][]any  `json:"rows"` // JSON values in the order of Columns; numbers are json.Number
	Warnings []string `json:"warnings"`
}

// CQLHost is the contract's interface `cql`. Options and results are JSON.
type CQLHost interface {
	QueryCQL(statement, options string) (string, error)
}

// CQLChangeHost is the contract's interface `cql-change`. Options and results are JSON.
type CQLChangeHost interface {
	ExecuteCQL(statement, options string) (string, error)
}

// QueryCQL runs one `SELECT`, `LIST` or `DESCRIBE`. The journal keeps the rows. wit/world.wit must
// import `cql`.
//
// A Failure has the code `cql-login`, `cql-unreachable`, `cql-unavailable` or `cql`, unless quorate
// itself refused the statement.
func QueryCQL(node *Node, statement string, options CQLOptions) (CQLRows, error) {
	return sendCQL(cqlHost(node.host).QueryCQL, statement, options)
}

// ExecuteCQL runs a statement that is no query. It is sent again after a crash, so it must be
// idempotent. wit/world.wit must import `cql-change`.
func ExecuteCQL(node *Node, statement string, options CQLOptions) (CQLRows, error) {
	return sendCQL(cqlChangeHost(node.host).ExecuteCQL, statement, options)
}

func sendCQL(call func(string, string) (string, error), statement string, options CQLOptions) (CQLRows, error) {
	texts := []string{statement, options.Node, options.Consistency}
	if login := options.Login; login != nil {
		texts = append(texts, login.User, login.Password)
	}
	if err := checkWords(texts); err != nil {
		return CQLRows{}, err
	}
	if err := checkMS(options.TimeoutMS); err != nil {
		return CQLRows{}, err
	}
	encoded, err := json.Marshal(options)
	if err != nil {
		return CQLRows{}, err
	}
	return decoded[CQLRows](call(statement, string(encoded)))
}
