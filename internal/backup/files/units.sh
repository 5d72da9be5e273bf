# Prints the given units and their files, with modes and owners. Needs service.UnitFiles.
unit_files "$@"
for f in $files; do frame "mode $f"; stat -L -c '%a %u:%g %U:%G' "$f"; done
frame_end
