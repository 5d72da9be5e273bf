package spec

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	netutils "k8s.io/utils/net"
)

// A rule checks a value that a component reads. It returns an Issue without a path, or the zero Issue if the value is valid.
type rule func(value string) Issue

// check applies a rule to the value at a path.
func (r *report) check(path string, by rule, value string) (ok bool) {
	i := by(value)
	if i.Path = path; i.Problem != "" {
		r.note(i)
	}
	return i.Problem == ""
}

// mistake is an issue that gives the right spelling if that is known, or else what is expected.
func mistake(value, problem, right, expected string) Issue {
	if right != "" {
		return Issue{Problem: shown(value) + " " + problem, Next: "write " + right}
	}
	return Issue{Problem: shown(value) + " " + problem, Expected: expected}
}

func boolean(value string) Issue {
	if _, err := strconv.ParseBool(value); err == nil {
		return Issue{}
	}
	right := ""
	if is, known := switches[strings.ToLower(strings.TrimSpace(value))]; known {
		right = strconv.Quote(strconv.FormatBool(is))
	}
	return mistake(value, "is not a boolean", right, "true or false")
}

// integer accepts what Go's flag packages parse into an integer type, such as uint32.
func integer(kind string) rule {
	return func(value string) Issue {
		bits, _ := strconv.Atoi(strings.TrimLeft(kind, "uint"))
		_, err := strconv.ParseInt(value, 0, cmp.Or(bits, 64))
		if strings.HasPrefix(kind, "u") {
			_, err = strconv.ParseUint(value, 0, cmp.Or(bits, 64))
		}
		if err == nil {
			return Issue{}
		}
		return mistake(value, "is not a valid "+kind, "", "a whole number without a unit")
	}
}

func decimal(value string) Issue {
	if _, err := strconv.ParseFloat(value, 64); err != nil {
		return mistake(value, "is not a number", "", "a number such as 0.5")
	}
	return Issue{}
}

// between accepts a whole number in a range.
func between(least, most int64) rule {
	return func(value string) Issue {
		if n, err := strconv.ParseInt(value, 0, 64); err != nil || n < least || n > most {
			return mistake(value, "is out of range", "", fmt.Sprintf("%d to %d", least, most))
		}
		return Issue{}
	}
}

func duration(value string) Issue {
	if _, err := time.ParseDuration(value); err == nil {
		return Issue{}
	}
	right := ""
	if days, err := strconv.ParseUint(strings.TrimSuffix(value, "d"), 10, 16); err == nil && strings.HasSuffix(value, "d") {
		right = fmt.Sprintf("%dh", 24*days)
	}
	return mistake(value, "is not a duration", right, "a number with the unit ms, s, m or h, such as 30s")
}

// size matches sizes as people write them: 8G, 512 MB, 2GiB.
var size = regexp.MustCompile(`^(?i)(\d+(?:\.\d+)?) ?([kmgt])(?:i?b|i)?$`)

// binarySize is such a size as a Kubernetes quantity in powers of 1024, or "".
func binarySize(value string) string {
	if m := size.FindStringSubmatch(value); m != nil {
		return m[1] + strings.ToUpper(m[2]) + "i"
	}
	return ""
}

func quantity(value string) Issue {
	switch q, err := resource.ParseQuantity(value); {
	case err != nil:
		return mistake(value, "is not a quantity", binarySize(value), "a quantity such as 500m or 2Gi")
	case q.Sign() < 0:
		return mistake(value, "is negative", "", "a quantity such as 500m or 2Gi")
	}
	return Issue{}
}

func ip(value string) Issue {
	if value != "" && netutils.ParseIPSloppy(strings.TrimSpace(value)) == nil {
		return mistake(value, "is not an IP address", "", "an address such as 0.0.0.0")
	}
	return Issue{}
}

// ipPort accepts an IP address with an optional port, which may be 0.
func ipPort(value string) Issue {
	address := value
	if host, port, err := net.SplitHostPort(value); err == nil {
		if _, err := netutils.ParsePort(port, true); err == nil {
			address = host
		}
	}
	if value != "" && netutils.ParseIPSloppy(address) == nil {
		return mistake(value, "is not an IP address with an optional port", "", "an address such as 0.0.0.0:10249")
	}
	return Issue{}
}

func cidr(value string) Issue {
	if _, _, err := netutils.ParseCIDRSloppy(value); err != nil {
		return mistake(value, "is not a CIDR", "", "a range such as 10.0.0.0/24")
	}
	return Issue{}
}

// among accepts the given words, and an empty value.
func among(what string, words ...string) rule {
	return func(value string) Issue {
		if value == "" || slices.Contains(words, value) {
			return Issue{}
		}
		if len(words) <= fewKeys {
			return Issue{Problem: "unknown " + what + " " + shown(value), Expected: oneOf(words)}
		}
		return Issue{Problem: "unknown " + what + " " + shown(value) + didYouMean(value, words)}
	}
}

// each applies a rule to the items of a comma-separated list.
func each(item rule) rule {
	return func(value string) Issue {
		for one := range strings.SplitSeq(value, ",") {
			if i := item(one); one != "" && i.Problem != "" {
				return i
			}
		}
		return Issue{}
	}
}

// An entryRule checks one entry of a map.
type entryRule func(key, value string) Issue

// entries applies a rule to a flag's list of key=value, in which spaces are ignored.
func entries(separator string, entry entryRule) rule {
	return each(func(one string) Issue {
		key, value, found := strings.Cut(one, separator)
		if !found {
			return mistake(one, "has no "+separator, "", "a comma-separated list of key"+separator+"value")
		}
		return entry(strings.TrimSpace(key), strings.TrimSpace(value))
	})
}
