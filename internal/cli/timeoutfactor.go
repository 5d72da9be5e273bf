package cli

import (
	"cmp"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/util/limits"
)

const (
	timeoutFactorFlag     = "timeout-factor"
	timeoutFactorVariable = "QUORATE_TIMEOUT_FACTOR"
)

// setTimeoutFactor applies the flag, or else the environment variable.
func setTimeoutFactor(cmd *cobra.Command) error {
	source, text := timeoutFactorVariable, cmp.Or(os.Getenv(timeoutFactorVariable), "1")
	if flag := cmd.Flags().Lookup(timeoutFactorFlag); flag != nil && flag.Changed {
		source = "--" + timeoutFactorFlag
		text = flag.Value.String()
	}

	factor, err := strconv.Atoi(text)
	if err != nil || limits.SetFactor(factor) != nil {
		return usageError{fmt.Errorf("%s is %q; it must be a whole number from 1 to %d", source, text, limits.MaxFactor)}
	}
	return nil
}
