# The deb and rpm package. Paths are relative to the root of the repository. The environment gives VERSION, GOARCH
# and MAINTAINER; the programs are in bin/linux-GOARCH.
name: netchecker
version: ${VERSION}
arch: ${GOARCH}
maintainer: ${MAINTAINER}
section: net
license: Apache-2.0
description: |-
  full-mesh network checker
  Agents on all hosts probe each other. A server shows which pairs fail, in
  which direction and why, and the netcheck client queries it.
# File modes do not depend on the umask of the build.
contents:
  - {src: "bin/linux-${GOARCH}/netchecker-server", dst: /usr/bin/netchecker-server, expand: true, file_info: &program {mode: 0755}}
  - {src: "bin/linux-${GOARCH}/netchecker-agent", dst: /usr/bin/netchecker-agent, expand: true, file_info: *program}
  - {src: "bin/linux-${GOARCH}/netcheck", dst: /usr/bin/netcheck, expand: true, file_info: *program}
  - {src: netcheck, dst: /usr/bin/kubectl-netcheck, type: symlink}
  - {src: deploy/packages/kubectl_complete-netcheck, dst: /usr/bin/kubectl_complete-netcheck, file_info: *program}
  - {src: deploy/packages/netchecker-server.service, dst: /usr/lib/systemd/system/netchecker-server.service, file_info: &text {mode: 0644}}
  - {src: deploy/packages/netchecker-agent.service, dst: /usr/lib/systemd/system/netchecker-agent.service, file_info: *text}
  - {src: docs/hosts.md, dst: /usr/share/doc/netchecker/hosts.md, file_info: *text}
  - {src: LICENSE, dst: /usr/share/doc/netchecker/copyright, file_info: *text}
  - {src: bin/THIRD_PARTY_LICENSES.txt, dst: /usr/share/doc/netchecker/THIRD_PARTY_LICENSES.txt, file_info: *text}
  - {dst: /usr/share/doc/netchecker, type: dir, file_info: *program}
  - {dst: /etc/netchecker, type: dir, file_info: *program}
scripts:
  postinstall: deploy/packages/postinstall.sh
  preremove: deploy/packages/preremove.sh
# The units use LoadCredential, which systemd has had since 247.
deb:
  breaks: [systemd (<< 247)]
overrides:
  rpm:
    conflicts: [systemd < 247]
rpm:
  buildhost: reproducible
