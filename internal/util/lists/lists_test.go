package lists

import (
	"fmt"
	"strconv"
	"testing"
)

func TestLists(t *testing.T) {
	all, odd := []int{3, 2, 3, 1}, func(n int) bool { return n%2 == 1 }
	var groups Groups[bool, int]
	for _, n := range all {
		groups.Add(odd(n), n)
	}
	var grouped []any
	for key, list := range groups.All() {
		grouped = append(grouped, key, list)
	}
	for want, got := range map[string]any{
		`["3" "2" "3" "1"]`:        fmt.Sprintf("%q", Map(all, strconv.Itoa)),
		"[3 3 1]":                  Where(all, odd),
		"[2 1]":                    Without(all, []int{3}),
		"[1 2 3]":                  Set(all),
		"[1 3 2]":                  Add([]int{1}, all...),
		"3 true":                   fmt.Sprint(Find(all, odd)),
		"0 false":                  fmt.Sprint(Find([]int{2}, odd)),
		"[true [3 3 1] false [2]]": grouped,
	} {
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	if fmt.Sprint(all) != "[3 2 3 1]" {
		t.Errorf("the list has become %v", all)
	}
}

// JSON distinguishes an empty list from nil, and callers rely on which they get.
func TestEmptyIsNil(t *testing.T) {
	none := []int{}
	if Map(none, strconv.Itoa) != nil || Without([]int{1}, []int{1}) != nil || Set(none) != nil {
		t.Error("an empty list is not nil")
	}
}

func TestAbridge(t *testing.T) {
	for most, want := range map[int]string{2: "a, b and 1 more", 3: "a, b, c"} {
		if got := Abridge([]string{"a", "b", "c"}, ", ", most); got != want {
			t.Errorf("at most %d: %q", most, got)
		}
	}
}
