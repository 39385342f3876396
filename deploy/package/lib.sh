# shellcheck shell=bash
# Helpers for the release scripts.

fail() {
	echo "$0: $*" >&2
	exit 1
}

check_version() {
	local number='(0|[1-9][0-9]*)'
	local word="($number|[0-9]*[A-Za-z][0-9A-Za-z]*)"
	[[ $1 =~ ^v$number\.$number\.$number(-$word(\.$word)*)?$ ]] || fail "invalid VERSION \"$1\": want a version like v0.1.0 or v0.2.0-rc.1"
}

commit_date() { TZ=UTC git show --no-patch --no-show-signature --format=%cd --date=format-local:%FT%TZ HEAD; }
