package service

// MinSystemd is the first version of systemd that has all the directives and options that quorate needs on a new host.
const MinSystemd = 236
