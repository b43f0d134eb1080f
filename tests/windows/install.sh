#!/bin/sh
# install.sh DIR: installs Windows Python, and this checkout as a package, in DIR. DIR/wine then runs its programs.
# It needs Wine, and micromamba for conda-forge's build of Python. Run it in the checkout, after `make setup`.
set -eu
for program in wine micromamba; do
    command -v $program >/dev/null || { echo "make test-windows needs $program; install it first" >&2; exit 2; }
done
mkdir -p "$1"
dir=$(cd "$1" && pwd)
packages=$dir/venv/Lib/site-packages

if [ ! -e "$dir/ready" ] || [ "$0" -nt "$dir/ready" ]; then
    rm -rf "$dir/python" "$dir/venv"
    micromamba create -y -p "$dir/python" --platform win-64 -c conda-forge python=3.15
    rm -rf "$dir/python/lib" "$dir/python/bin"  # Wine would confuse lib/ with Lib/
    # Wine 8 lacks two calls of Windows. Python can do without both. Every Python imports `encodings`, whereas pip
    # replaces sitecustomize while it builds a package.
    encodings=$dir/python/Lib/encodings/__init__.py
    printf '%s\n' 'import _winapi, sys' 'sys.modules["_wmi"] = None' 'del _winapi.CopyFile2' |
        cat "$encodings" - >"$encodings.new"
    mv "$encodings.new" "$encodings"  # the old file may be a hard link into micromamba's cache
    cat >"$dir/wine" <<END
#!/bin/sh
export WINEPREFIX="$dir/prefix" WINEDEBUG=-all WINEDLLOVERRIDES="mscoree=;mshtml=;winedbg.exe=d" LANG=C.UTF-8
export WINEPATH="Z:$dir/venv/Scripts;Z:$dir/python;Z:$dir/python/Library/bin"
unset PYTHONPATH PYTHONDONTWRITEBYTECODE
exec wine "\$@"
END
    chmod +x "$dir/wine"
    "$dir/wine" winecfg -v win10
    "$dir/wine" "$dir/python/python.exe" -m venv "$dir/venv" </dev/null 2>&1 | cat
    # Later versions of typer import a library that Wine 8 cannot load.
    grep -iv '^\(typer\|click\)==' constraints.txt >"$dir/constraints.txt"
    .venv/bin/python -m pip download -q --disable-pip-version-check -d "$dir/wheels" -c "$dir/constraints.txt" \
        --platform win_amd64 --python-version 3.15 --only-binary :all: \
        greenlet msgspec prometheus-client psutil pytest pytest-timeout pytest-xdist rich tomli-w colorama setuptools hatchling editables \
        tzdata typer==0.20.0 click==8.1.8
    "$dir/wine" python -m pip --isolated install -q --no-index --no-deps --no-compile "$dir"/wheels/*.whl </dev/null 2>&1 | cat
    test -e "$dir/venv/Scripts/pytest.exe" && touch "$dir/ready"
fi

rm -rf "$dir/lab" "$packages"/raftlab-*
.venv/bin/python -m pip wheel -q --disable-pip-version-check --no-deps -w "$dir/lab" .
"$dir/wine" python -m pip --isolated install -q --no-index --no-deps --no-compile "$dir"/lab/*.whl </dev/null 2>&1 | cat
test -d "$packages"/raftlab-*
