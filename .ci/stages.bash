# What .ci/run and .ci/nightly share. Stages may run side by side; `finish` gives their durations, names what failed and counts the tests.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

rm -rf .cache/test-reports .cache/stages
mkdir -p .cache/stages || exit 1

# stage NAME COMMAND...: runs the command, puts the name before each line of its output, and records its duration.
stage() {
  local name=$1 start=$SECONDS status=0 outcome=passed
  shift
  # Stays if this shell is killed.
  printf '%9d %9s  FAILED %s\n' "$start" - "$name" >".cache/stages/$name" || kill $$
  "$@" > >(sed -u "s/^/[$name] /") 2>&1 || { status=$? outcome=FAILED; }
  printf '%9d %9d  %s %s\n' "$start" $((SECONDS - start)) "$outcome" "$name" >".cache/stages/$name" || kill $$
  return "$status"
}

finish() {
  local status=0
  printf '\nThe stages, %d s in all:\n    start   seconds\n%s\n\n' "$SECONDS" "$(sort -n .cache/stages/*)"
  if grep -rq FAILED .cache/stages; then status=1; fi
  if [ -d .cache/test-reports ]; then npm run --silent test:summary || status=1; fi
  exit "$status"
}
