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

is_committed() { git ls-files --error-unmatch -- "$1" > /dev/null 2>&1; }

warn() { echo "$*" | tee "$results/report.txt" | sed 's/^/::warning::/'; }

fail() {
  echo "The upgrade cannot be tested: $*" | tee -a "$GITHUB_STEP_SUMMARY" | sed 's/^/::error::/'
  exit 2
}

# Whether the directory $1 has none of the sources that RENDER names: its charts and directories, or else its YAML files.
lacks_render_sources() {
  local charts=() directories=() files=() sources word
  if [ ! -d "$1" ]; then return 0; fi
  for word in ${RENDER//[\"\'=;&|()]/ }; do
    word=${word#"$PWD"/}
    if ! is_committed "$word"; then continue; fi
    if [ -f "$word/Chart.yaml" ]; then
      charts+=("$word/Chart.yaml")
    elif [ -d "$word" ]; then
      directories+=("$word")
    elif [[ "$word" = *.y*ml ]]; then
      files+=("$word")
    fi
  done
  sources=${charts[*]:-${directories[*]:-${files[*]}}}
  for word in $sources; do
    if [ -e "$1$word" ]; then return 1; fi
  done
  [ -n "$sources" ]
}

# Renders in the directory $2 of the checkout $1. Absolute paths must not lead back to the new release.
render_previous() (
  root=$(git rev-parse --show-toplevel)
  RENDER=${RENDER//"$root"/$1}
  if [ "$GITHUB_WORKSPACE" = "$root" ]; then export GITHUB_WORKSPACE=$1; fi
  cd "$2" && render
)

# Adds --from for the manifests of COMPARE_WITH. An application that is new there has no previous release.
add_previous_release() {
  local checkout="$results/previous" previous=() shallow=() generated="" directory path
  if [ "$(git rev-parse --is-shallow-repository)" = true ]; then shallow=(--depth=1); fi
  git fetch --quiet --no-tags "${shallow[@]}" -- origin "$COMPARE_WITH"
  git worktree add --quiet --detach "$checkout" FETCH_HEAD
  trap 'git worktree remove --force "$results/previous"' EXIT
  directory="$checkout/$(git rev-parse --show-prefix)"
  for path in "${paths[@]}"; do
    path=${path#"$PWD"/}
    if [ -e "$directory$path" ]; then
      previous+=(--from "$directory$path")
    elif ! is_committed "$path"; then
      generated=$path
    fi
  done
  if [ -n "$RENDER" ]; then
    if render_previous "$checkout" "$directory" > "$results/previous.yaml"; then
      previous+=(--from "$results/previous.yaml")
    elif ! lacks_render_sources "$directory"; then
      fail "\`render\` fails in a new checkout of $COMPARE_WITH. It has to fetch a chart's dependencies itself, as" \
        "\`helm template --dependency-update\` does. To test the new release alone, leave \`compare-with\` empty."
    fi
  fi
  if [ ${#previous[@]} = 0 ]; then
    if [ -n "$generated" ] && [ -z "$RENDER" ]; then
      fail "$generated is not committed, so $COMPARE_WITH does not have it. Pass the command that prints it as \`render\`."
    fi
    warn "The upgrade is not tested: the application does not exist in $COMPARE_WITH."
  elif [ -n "$generated" ]; then
    warn "The upgrade of $generated is not tested: it is not committed. Pass the command that prints it as \`render\`."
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
