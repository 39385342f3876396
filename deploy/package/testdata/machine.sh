# shellcheck shell=bash
# Installs and runs releases in a chroot, for deploy/package/check and .ci/install. It needs root, but neither systemd
# nor a container engine: it reads the commands to run from the unit file and the image's configuration.

# isolated FUNCTION ARGUMENT...: runs FUNCTION in new network and PID namespaces, so that all ports are free and no
# process outlives it.
isolated() {
	unshare --net --pid --fork --kill-child --mount-proc bash -euo pipefail -c "$(declare -f); ip link set lo up; \"\$@\"" "$0" "$@"
}

# dpkg_in ROOT ARGUMENT... and rpm_in ROOT ARGUMENT... run the package manager with ROOT as its root directory.
dpkg_in() {
	mkdir -p "$1"/var/lib/dpkg/{info,updates}
	command dpkg --root "$1" --log /dev/null "${@:2}"
}
rpm_in() { command rpm --root "$1" --dbpath /var/lib/rpm "${@:2}"; }

# unpack_image LAYOUT TAG ARCH ROOT: extracts the image's layers into ROOT and its configuration into ROOT.json.
unpack_image() {
	local blobs=$1/blobs/sha256 index manifest layer
	index=$(jq -er --arg tag "$2" '.manifests[] | select(.annotations["org.opencontainers.image.ref.name"] == $tag).digest[7:]' "$1/index.json")
	manifest=$(jq -er --arg arch "$3" '.manifests[] | select(.platform == {os: "linux", architecture: $arch}).digest[7:]' "$blobs/$index")
	mkdir -p "$4"
	for layer in $(jq -er '.layers[].digest[7:]' "$blobs/$manifest"); do
		tar --extract --gzip --numeric-owner --file "$blobs/$layer" -C "$4"
	done
	jq -e .config "$blobs/$(jq -er '.config.digest[7:]' "$blobs/$manifest")" >"$4.json"
}

# start_image ROOT and start_unit ROOT start a node and wait until it is ready.
start_image() {
	local variables command
	mapfile -t variables < <(jq -r '.Env[]' "$1.json")
	mapfile -t command < <(jq -r '(.Entrypoint + .Cmd)[]' "$1.json")
	start env -i "${variables[@]}" "$(type -P chroot)" --userspec "$(jq -r .User "$1.json")" "$1" "${command[@]}"
}

# shellcheck disable=SC2046 # the commands of the unit are split into words
start_unit() {
	local unit=$1/usr/lib/systemd/system/cartd.service user variables enter
	setting() { sed -n "s/^$1=//p" "$unit"; }
	$(unit=${unit%.service}-user.service setting ExecStart) --root "$1"
	user=$(grep "^$(setting User):" "$1/etc/passwd" | cut -d : -f 3,4)
	command install -d -m 700 -o "${user%:*}" -g "${user#*:}" "$1/var/lib/$(setting StateDirectory)" "$1/run/$(setting RuntimeDirectory)"
	mapfile -t variables < <(setting Environment && grep '^[A-Z]' "$1$(setting EnvironmentFile | grep -v ^-)")
	enter=(env -i "${variables[@]}" "$(type -P chroot)" --userspec "$user" "$1")
	start "${enter[@]}" $(setting ExecStart)
}

start() {
	"$@" &
	node=$!
	for _ in {1..600}; do
		curl -sf -o /dev/null 127.0.0.1:8081/readyz && return
		kill -0 "$node" || break
		sleep 0.1
	done
	fail "cartd did not become ready: $*"
}

stop() {
	kill "$node"
	wait "$node" || fail "cartd stopped with exit code $?"
}
