# Defines the .deb and .rpm packages. Source paths are relative to the root of the release archive.
#
# There are no install scripts, for two reasons. Nodes must be restarted one at a time, not whenever their machines
# update. A package without scripts can also be installed on a system without a shell.
name: cartd
version: ${VERSION}
arch: ${ARCH}
section: web
maintainer: The cartd maintainers
license: Apache-2.0
description: |
  shopping-cart service for storefronts in several regions
  Any node accepts any write to any cart, and concurrent writes merge.
  Includes cartload, a load generator that verifies acknowledged writes.
deb:
  compression: gzip:6
  fields: {License: Apache-2.0}
rpm:
  compression: gzip:6
  buildhost: localhost
contents:
  - {src: cartd, dst: /usr/bin/cartd}
  - {src: cartload, dst: /usr/bin/cartload}

  - {src: systemd/*.service, dst: /usr/lib/systemd/system/}
  - {src: systemd/*.timer, dst: /usr/lib/systemd/system/}
  - {src: systemd/cartd.sysusers, dst: /usr/lib/sysusers.d/cartd.conf}
  - {dst: /etc/cartd, type: dir}
  # Mode 0600 because the file may contain a password. systemd reads it as root.
  - {src: systemd/cartd.env, dst: /etc/cartd/cartd.env, type: config|noreplace, file_info: {mode: 0600}}

  - {dst: /usr/share/doc/cartd, type: dir}
  - {src: "*.md", dst: /usr/share/doc/cartd/}
  - {src: LICENSE, dst: /usr/share/doc/cartd/copyright, packager: deb}
  - {src: LICENSE, dst: /usr/share/doc/cartd/LICENSE, type: licence, packager: rpm}
  - {src: manual, dst: /usr/share/doc/cartd/manual, type: tree}
  - {src: docs, dst: /usr/share/doc/cartd/docs, type: tree}
  - {src: api, dst: /usr/share/doc/cartd/api, type: tree}
  - {src: clients, dst: /usr/share/doc/cartd/clients, type: tree}
  - {src: examples, dst: /usr/share/doc/cartd/examples, type: tree}
  - {src: test, dst: /usr/share/doc/cartd/test, type: tree}
  - {src: deploy, dst: /usr/share/doc/cartd/deploy, type: tree}
  - {src: licences, dst: /usr/share/doc/cartd/licences, type: tree}
  - {src: man/*, dst: /usr/share/man/man1/}

  - {src: completions/cartd.bash, dst: /usr/share/bash-completion/completions/cartd}
  - {src: completions/cartd.fish, dst: /usr/share/fish/vendor_completions.d/cartd.fish}
  - {src: completions/cartd.zsh, dst: /usr/share/zsh/vendor-completions/_cartd, packager: deb}
  - {src: completions/cartd.zsh, dst: /usr/share/zsh/site-functions/_cartd, packager: rpm}
  - {src: completions/cartload.bash, dst: /usr/share/bash-completion/completions/cartload}
  - {src: completions/cartload.fish, dst: /usr/share/fish/vendor_completions.d/cartload.fish}
  - {src: completions/cartload.zsh, dst: /usr/share/zsh/vendor-completions/_cartload, packager: deb}
  - {src: completions/cartload.zsh, dst: /usr/share/zsh/site-functions/_cartload, packager: rpm}
