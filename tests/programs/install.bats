#!/usr/bin/env bats
# make install, uninstall and dist. tests/install/debian tries the package, which takes minutes.
bats_require_minimum_version 1.5.0
load common

# in_tree DIRECTORY ARGUMENT...: make, with the programs under test as they are.
in_tree() {
    local out=${LINERA_BIN:-$ROOT/build/release/bin}
    MAKEFLAGS='' make -s --no-print-directory -C "$1" OUT="${out%/bin}" PROG_BIN= "${@:2}"
}

version() { linera-node --version | cut -d' ' -f2; }

@test "make install installs programs that work together and a unit with their path; make uninstall removes all" {
    local stage=$BATS_TEST_TMPDIR/stage program
    local prefix="$stage/opt/my linera"
    in_tree "$ROOT" install DESTDIR="$stage" PREFIX='/opt/my linera'
    for program in "$ROOT"/src/linera-* linera-cluster; do
        [ -x "$prefix/bin/${program##*/}" ]
        head -1 "$prefix/share/man/man1/${program##*/}.1" | grep -qF "\"LineraDB $(version)\""
    done
    [ -s "$prefix/share/man/man1/linera.1" ]
    [[ -s $prefix/share/man/man7/linera-runbook.7 && -s $prefix/share/man/man7/linera-upgrade.7 && -s $prefix/share/man/man5/linera.conf.5 ]]
    grep -q '^ExecStart="/opt/my linera/bin/linera-node" ' "$prefix/lib/systemd/system/linera-node.service"
    grep -q '^ExecStart=.* --store /var/lib/linera-node-%i --machine %H ' "$prefix/lib/systemd/system/linera-node@.service"
    [ "$(grep -cxE 'StateDirectory=linera-node-%i|EnvironmentFile=/etc/default/linera-node-%i' "$prefix/lib/systemd/system/linera-node@.service")" = 2 ]
    grep -q '^u linera ' "$prefix/lib/sysusers.d/linera.conf"
    [[ -f $prefix/share/doc/linera/docs/guides/runbook.md && -x $prefix/share/doc/linera/examples/rolling-restart && -x $prefix/bin/vault-store-key ]]
    diff -r "$ROOT/examples/helm" "$prefix/share/doc/linera/examples/helm"

    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    "$prefix/bin/linera-cluster" start --nodes 1 >/dev/null 3>&-
    run "$prefix/bin/linera-cluster" sql -- -c 'select 6 * 7'
    "$prefix/bin/linera-cluster" stop
    [ "$output" = 42 ]
    [ "$(head -1 "$LINERA_CLUSTER/n1.command")" = "$prefix/bin/linera-node" ]

    touch "$prefix/bin/other"
    in_tree "$ROOT" uninstall DESTDIR="$stage" PREFIX='/opt/my linera'
    [ "$(find "$stage" -type f -o -name '*linera*' -not -name 'my linera')" = "$prefix/bin/other" ]
}

@test "make install-strip drops debug information, and keeps the symbols that crash reports need" {
    local bin=$BATS_TEST_TMPDIR/usr/bin
    in_tree "$ROOT" install-strip DESTDIR="$BATS_TEST_TMPDIR" PREFIX=/usr PROGRAMS='linera-node linera-sql'
    [[ $(readelf -S "$bin/linera-node") == *.symtab* && $(readelf -S "$bin"/linera-{node,sql}) != *.debug_info* ]]
    "$bin/linera-sql" --version
}

@test "make dist packs the sources under the programs' version, and the tarball packs itself to the same bytes" {
    local name
    name=linera-$(version)
    cd "$BATS_TEST_TMPDIR"
    "$ROOT/scripts/make-dist" "$(version)" "$PWD"
    sha256sum -c "$name.sha256"
    tar xf "$name.tar.gz"
    [[ ! -e $name/.git && ! -e $name/build && $(ls "$name/bin") == linera-cluster ]]
    [[ $(head -1 "$name/debian/changelog") == "linera ($(version | tr - '~')) "* ]]
    in_tree "$name" dist
    cmp "$name.tar.gz" "$name/$name.tar.gz"
}

@test "the package of a development version sorts between its releases" {
    local package
    package=$("$ROOT/scripts/debian-changelog" 1.0-alpha | sed -n '1s/.*(\(.*\)).*/\1/p')
    dpkg --compare-versions 0.2.0 lt "$package"
    dpkg --compare-versions "$package" lt 1.0
}

@test "the package's build needs what packages.txt lists" {
    diff <(sed '/^# test/q' "$ROOT/packages.txt" | grep -vxE '#.*|gcc|make|tzdata.*' | sort) <(sed -n 's/^ \([a-z0-9.+-]*\),$/\1/p' "$ROOT/debian/control" | sort)
}

# calls_of NAME...: the system calls that these names and groups of systemd stand for.
calls_of() {
    local name
    for name; do
        # shellcheck disable=SC2046 # one word for each member of the group
        if [[ $name == @* ]]; then calls_of $(systemd-analyze syscall-filter "$name" | sed -n 's/^ \+\([@a-z_]\)/\1/p'); else echo "$name"; fi
    done
}

@test "the unit's filter lets through each system call whose wrapper the node links" {
    local allowed linked
    command -v systemd-analyze || skip "systemd is not installed"
    [[ ${LINERA_BIN:-} != */san-* ]] || skip "a sanitizer makes calls of its own"
    read -ra allowed < <(sed -n 's/^SystemCallFilter=//p' "$ROOT/examples/linera-node.service")
    linked=$(nm -Duj "$(command -v linera-node)" | cut -d@ -f1 | grep -xFf <(calls_of @known) | grep -vx gethostname) # it calls uname
    [[ $linked == *fdatasync* ]]
    run -1 grep -vxFf <(calls_of "${allowed[@]}") <<<"$linked"
}

@test "the unit may write backups, but neither waits for their directory nor takes it over" {
    # Both may fail. tests/install/systemd checks that the command changes only an unmounted mount point.
    [ "$(grep '^[^#].*linera-backups' "$ROOT/examples/linera-node.service" | cut -d/ -f1 | xargs)" = 'ExecStartPre=-+ ReadWritePaths=-' ]
}

@test "the unit locks the mount point of a missing share, but never a mounted share, also behind a symbolic link" {
    local guard
    unshare -rmpf --mount-proc true 2>/dev/null || skip "no mount namespaces here"
    cd "$BATS_TEST_TMPDIR"
    guard=$(sed -n '/^ExecStartPre=/,/fi.$/p' "$ROOT/examples/linera-node.service" | tr -d '\\\n' |
        sed "s|^ExecStartPre=-+||; s|\\$\\\$|\$|g; s|/var/lib/linera-backups|$PWD/backups|")
    echo "share $PWD/backups tmpfs nofail 0 0" >fstab
    mode_after() { LIBMOUNT_FSTAB=$PWD/fstab unshare -rmpf --mount-proc sh -c "chmod 755 backups; $1; $guard; stat -Lc %a backups"; }
    for create in 'mkdir backups' 'ln -s target backups'; do
        rm -rf backups target && mkdir target && $create
        [ "$(mode_after 'mount -t tmpfs -o mode=750 share backups')" = 750 ]
        [ "$(mode_after true)" = 700 ]
    done
}

@test "an installation without recommended packages can verify an S3 server" {
    grep -q '^Depends:.* ca-certificates,.* libcurl4,' "$ROOT/debian/control"
}

@test "the image's user is a number, is the one that the image creates, and is free in a bare Debian" {
    local uid gid
    IFS=: read -r uid gid < <(sed -n 's/^USER //p' "$ROOT/Containerfile")
    ((uid > 0 && gid > 0))
    grep -q "groupadd .*--gid $gid linera .*useradd .*--uid $uid --gid $gid " "$ROOT/Containerfile"
    run -1 grep "^[^:]*:[^:]*:$uid:" /usr/share/base-passwd/passwd.master
    run -1 grep "^[^:]*:[^:]*:$gid:" /usr/share/base-passwd/group.master
}
