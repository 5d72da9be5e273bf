// Package replay tests observation, planning, status and doctor with responses
// that were recorded from a real cluster, so it needs no lab. `make recordings`
// records them again; `zstdcat testdata/cluster.json.zst` shows them.
//
// testdata/commands has recordings of layouts and accidents, each with the transcript
// of the commands that package recording replays against it.
//
// Record again when inspection needs a section that the recording lacks, or
// after a deliberate change to what quorate writes to hosts. If only the plan of
// the healthy cluster fails, the change under test would restart users' services.
package replay
