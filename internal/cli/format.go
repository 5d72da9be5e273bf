package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/spec"
)

// form is the output format, the value of --output. It implements pflag.Value, so that an unknown format is a usage error before anything
// else happens.
type form string

// The values of --output.
const (
	textForm form = "text"
	jsonForm form = "json"
)

// flags adds --output to cmd. note describes the command's JSON output.
func (f *form) flags(cmd *cobra.Command, note string) {
	*f = textForm
	cmd.Flags().VarP(f, "output", "o", strings.TrimSpace("text | json "+note))
}

// String returns the format's name.
func (f *form) String() string { return string(*f) }

// Type returns the name of the value in --help.
func (f *form) Type() string { return "format" }

// Set accepts "text" or "json".
func (f *form) Set(s string) error {
	if !slices.Contains([]form{textForm, jsonForm}, form(s)) {
		return fmt.Errorf("expected text or json")
	}
	*f = form(s)
	return nil
}

func (f form) json() bool { return f == jsonForm }

// schemaVersion is the version of all JSON documents. It increases when a field is removed or changes its meaning, but not when one is
// added. docs/json.md describes the documents.
const schemaVersion = 1

// document encodes v, which must encode as a JSON object, with the schema version and the kind as its first fields. kind is empty for an
// event, which has its own.
func document(kind string, v any) ([]byte, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	if len(body) < 2 || body[0] != '{' {
		return nil, fmt.Errorf("%s: %T is not a JSON object", kind, v)
	}
	head := fmt.Sprintf(`{"schemaVersion":%d`, schemaVersion)
	if kind != "" {
		head += fmt.Sprintf(`,"kind":%q`, kind)
	}
	if len(body) > 2 {
		head += ","
	}
	return append([]byte(head), body[1:]...), nil
}

// emit writes a JSON document on a single line.
func emit(cmd *cobra.Command, kind string, v any) error {
	doc, err := document(kind, v)
	if err == nil {
		_, err = cmd.OutOrStdout().Write(append(doc, '\n'))
	}
	return err
}

// print writes text, or v as an indented JSON document of the given kind.
func (f form) print(cmd *cobra.Command, text, kind string, v any) error {
	if !f.json() {
		_, err := fmt.Fprint(cmd.OutOrStdout(), text)
		return err
	}
	doc, err := document(kind, v)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := json.Indent(&out, doc, "", "  "); err != nil {
		return err
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), out.String())
	return err
}

// tell is like print, but writes JSON on a single line, because events may follow.
func (f form) tell(cmd *cobra.Command, text, kind string, v any) error {
	if f.json() {
		return emit(cmd, kind, v)
	}
	return f.print(cmd, text, kind, v)
}

// findings is like verdict, but prints nothing if the command was interrupted, because the results would be incomplete.
func (f form) findings(cmd *cobra.Command, text, kind string, v any, healthy bool) error {
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	return f.verdict(cmd, text, kind, v, healthy)
}

// verdict is like print, and also returns errUnhealthy unless well is true.
func (f form) verdict(cmd *cobra.Command, text, kind string, v any, healthy bool) error {
	if err := f.print(cmd, text, kind, v); err != nil {
		return err
	}
	if !healthy {
		return errUnhealthy
	}
	return nil
}

func isJSON(cmd *cobra.Command) bool {
	f := cmd.Flags().Lookup("output")
	return f != nil && f.Value.String() == string(jsonForm)
}

// failure is the JSON document for a failed command.
type failure struct {
	ExitCode int    `json:"exitCode"`
	Error    string `json:"error"`
	Kept     string `json:"kept,omitempty"` // the state that the command left behind
	Next     string `json:"next,omitempty"` // what to do next
	// Issues are the errors in a cluster file, with their positions.
	Issues []spec.Issue `json:"issues,omitempty"`
}

// reportedError is an error that is already included in a printed JSON document.
type reportedError struct{ error }

func (r reportedError) Unwrap() error { return r.error }

// fail writes an error as the last JSON document.
func fail(cmd *cobra.Command, err error) {
	if !isJSON(cmd) || errors.As(err, new(reportedError)) {
		return
	}
	e := explain(cmd, err)
	doc := failure{ExitCode: exitCode(err), Error: e.what, Kept: e.kept, Next: e.next}
	if invalid := (*spec.Invalid)(nil); errors.As(err, &invalid) {
		doc.Issues = invalid.Issues
	}
	_ = emit(cmd, "error", doc) // the exit code still signals the failure
}
