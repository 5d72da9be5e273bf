package agent

// RecordEvery is Record with the length of a segment and the time until a takeover.
var RecordEvery = record
