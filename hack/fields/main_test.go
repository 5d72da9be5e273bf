package main

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

const sample = `package sample

type Colour string

const Green Colour = "green"

type Root struct {
	Seats  *int32          'json:"seats,omitempty"'
	Gated  int32           'json:"gated"'
	Paired int32           'json:"paired"'
	Wait   metav1.Duration 'json:"wait"'
	Colour Colour          'json:"colour"'
	Door   Door            'json:"door"'
}

type Door struct {
	Width int32 'json:"width"'
}

func Validate(c *internal.Root) {
	if c.Seats != nil && (*c.Seats < 1 || *c.Seats > 9) {
		allErrs = append(allErrs, err)
	}
	if enabled(gate) && c.Gated < 0 {
		allErrs = append(allErrs, err)
	}
	if c.Paired < 0 || c.Gated < 0 {
		log("not an error")
	}
	if c.Wait.Duration.Seconds() < 3 {
		allErrs = append(allErrs, err)
	}
	switch c.Colour {
	case internal.Green:
	default:
		allErrs = append(allErrs, err)
	}
	allErrs = append(allErrs, validateDoor(c.Door)...)
}

func validateDoor(d internal.Door) {
	if util.IsInRange(int(d.Width), -5, 5) != nil {
		allErrs = append(allErrs, err)
	}
}
`

func TestOnlyUnconditionalChecksBecomeLimits(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sample.go")
	testenv.WriteFile(t, file, strings.ReplaceAll(sample, "'", "`"), 0o600)
	lines, err := describe(file, "Root", file, "Validate")
	const want = "seats *int32 <1 >9|gated int32|paired int32|wait metav1.Duration <3|colour string =green|door struct|door.width int32 <-5 >5"
	if got := strings.Join(lines, "|"); got != want || err != nil {
		t.Errorf("%v\n got %s\nwant %s", err, got, want)
	}
	if _, err := describe(file, "Root", file, "Renamed"); err == nil {
		t.Error("a missing validation function went unnoticed")
	}
}

func TestListsAreDescribedWithoutAValidationFunction(t *testing.T) {
	const source = `package sample

type Root struct {
	Doors []Door   'json:"doors"'
	Names []string 'json:"names"'
}

type Door struct {
	Width int32 'json:"width"'
}
`
	file := filepath.Join(t.TempDir(), "sample.go")
	testenv.WriteFile(t, file, strings.ReplaceAll(source, "'", "`"), 0o600)

	lines, err := describe(file, "Root", "", "")
	const want = "doors []Door|doors[].width int32|names []string"
	if got := strings.Join(lines, "|"); got != want || err != nil {
		t.Errorf("%v\n got %s\nwant %s", err, got, want)
	}
}
