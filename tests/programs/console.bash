# What the tests of the console share. Needs common.bash.

# Sets BROWSER to a folder with the scripts of console/ and their modules, which are installed once for each lock file.
needs_browser() {
    command -v "${CHROMIUM:-chromium}" >/dev/null || skip "Chromium is not installed"
    BROWSER=$ROOT/build/$1
    mkdir -p "$BROWSER"
    cp "$ROOT"/tests/programs/console/* "$BROWSER"
    needs_node_modules "$BROWSER"
}
