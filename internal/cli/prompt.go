package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"quorate.dev/quorate/internal/util/plain"
)

// ask asks a yes-or-no question. Any answer other than y or yes means no.
func ask(cmd *cobra.Command, question string) (bool, error) {
	line, err := answer(cmd, question+" [y/N] ")
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(line)), err
}

// confirm asks a question, and returns errRefused unless the answer is yes.
func confirm(cmd *cobra.Command, question string) error {
	yes, err := ask(cmd, question)
	if err == nil && !yes {
		err = errRefused
	}
	return err
}

// answer prints a prompt and reads one line. It returns early if the command is interrupted.
func answer(cmd *cobra.Command, prompt string) (string, error) {
	fmt.Fprint(cmd.ErrOrStderr(), prompt)
	type read struct {
		line string
		err  error
	}
	got := make(chan read, 1)
	go func() {
		line, err := readLine(cmd.InOrStdin())
		got <- read{line, err}
	}()
	select {
	case r := <-got:
		if r.err != nil && r.line == "" {
			next := "run it in a terminal"
			if cmd.Flags().Lookup("yes") != nil {
				next = "pass --yes to skip the question"
			}
			return "", fmt.Errorf("%w: no answer (%w); %s", errRefused, r.err, next)
		}
		return strings.TrimSpace(r.line), nil
	case <-cmd.Context().Done():
		return "", cmd.Context().Err()
	}
}

// readLine reads exactly one line, without buffering, because the next line may answer the next question.
func readLine(in io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); len(line) < 1024; {
		n, err := in.Read(b)
		if n > 0 && b[0] == '\n' {
			break
		}
		line = append(line, b[:n]...)
		if err != nil {
			return string(line), err
		}
	}
	return string(line), nil
}

// terminalOf returns a command's input, if that is a terminal.
func terminalOf(cmd *cobra.Command) (*os.File, bool) {
	in, isFile := cmd.InOrStdin().(*os.File)
	return in, isFile && term.IsTerminal(int(in.Fd()))
}

// askSecret reads a line from the terminal without showing it. Ctrl-C yields io.EOF.
func askSecret(cmd *cobra.Command, prompt string) (string, error) {
	in, _ := terminalOf(cmd)
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(int(in.Fd()), state) }()

	return term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, unfiltered(cmd.ErrOrStderr())}, "").ReadPassword(plain.Line(prompt))
}
