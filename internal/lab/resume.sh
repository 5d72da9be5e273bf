# Resumes all stopped processes.
for s in $(grep -ls '^State:[[:space:]]*T' /proc/[0-9]*/status); do p=${s%/status}; kill -CONT "${p#/proc/}"; done
