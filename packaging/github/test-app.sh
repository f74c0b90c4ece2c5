# The part of the GitHub Action that runs `kubesim test app`. Usage: bash test-app.sh KUBESIM DIRECTORY
# The action's inputs are the variables MANIFESTS, RENDER, COMPARE_WITH, BASELINE, NODES and TEST_OPTIONS.
set -efo pipefail
kubesim=$1
results=$(mktemp -d "$2/test.XXXXXX")  # A job may test several applications.
printf '%s\n' "junit=$results/junit.xml" "findings=$results/findings" >> "$GITHUB_OUTPUT"

paths=()
while read -r path; do
  if [ -n "$path" ]; then paths+=("$path"); fi
done <<< "$MANIFESTS"

options=(--junit "$results/junit.xml" --save "$results/findings")
if [ -n "$NODES" ] && [[ "$NODES $TEST_OPTIONS" != "3 "*--on* ]]; then options+=(--nodes "$NODES"); fi  # --on defines them.
if [ -n "$BASELINE" ]; then options+=(--baseline "$BASELINE"); fi

render() { bash -eo pipefail -c "$RENDER"; }

# Adds --from for the manifests of COMPARE_WITH. An application that is new there has no previous release.
add_previous_release() {
  local checkout="$results/previous" previous=() shallow=() directory path
  if [ "$(git rev-parse --is-shallow-repository)" = true ]; then shallow=(--depth=1); fi
  git fetch --quiet --no-tags "${shallow[@]}" -- origin "$COMPARE_WITH"
  git worktree add --quiet --detach "$checkout" FETCH_HEAD
  trap 'git worktree remove --force "$results/previous"' EXIT
  directory="$checkout/$(git rev-parse --show-prefix)"
  for path in "${paths[@]}"; do
    path=${path#"$PWD"/}
    if [ -e "$directory$path" ]; then previous+=(--from "$directory$path"); fi
  done
  if [ -n "$RENDER" ]; then
    if (cd "$directory" && render) > "$results/previous.yaml"; then
      previous+=(--from "$results/previous.yaml")
    else
      previous=()
    fi
  fi
  if [ ${#previous[@]} = 0 ]; then
    echo "The upgrade is not tested: the manifests do not exist in $COMPARE_WITH, or cannot be rendered there." |
      tee "$results/report.txt" | sed 's/^/::warning::/'
  fi
  options+=("${previous[@]}")
}

if [ -n "$RENDER" ]; then render > "$results/rendered.yaml"; fi
if [ -n "$COMPARE_WITH" ]; then add_previous_release; fi
if [ -n "$RENDER" ]; then paths+=("$results/rendered.yaml"); fi

code=0
# shellcheck disable=SC2086  # TEST_OPTIONS is a list of words.
"$kubesim" test app "${options[@]}" $TEST_OPTIONS -- "${paths[@]}" 2>&1 | tee -a "$results/report.txt" || code=$?
{ printf '### kubesim test app\n\n'; sed 's/^/    /' "$results/report.txt"; } >> "$GITHUB_STEP_SUMMARY"
exit "$code"
