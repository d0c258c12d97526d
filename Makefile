# make help lists the targets.

# The commit, which the programs print beside their release; or a whole version such as v9.0.0.
VERSION  ?= $(shell git describe --always --dirty --abbrev=8 --exclude='*' 2>/dev/null || echo unknown)
COMMANDS := $(patsubst cmd/%/main.go,%,$(wildcard cmd/*/main.go))
ROOMS    := $(wildcard cmd probe mesh api internal test tools)
TOOL     := go tool -modfile=$(CURDIR)/tools/go.mod

MAKEFLAGS += --no-print-directory

# Generated code for every kind of Kubernetes object is much of what there is to compile, and takes far less time without
# optimisation. Only the kinds that the server watches by the thousand need it. make release optimises everything.
UNOPTIMISED := k8s.io/api/... k8s.io/kube-openapi/... github.com/google/gnostic-models/... \
	$(patsubst %,k8s.io/client-go/%/...,applyconfigurations informers kubernetes listers)
OPTIMISED   := k8s.io/api/core/... k8s.io/api/discovery/...

# All targets compile in one way, so that a new machine compiles each of a thousand packages once, not once for the
# programs, once for tests and once for vet. Only the race detector needs a way of its own. The linker would drop the
# debug information anyway, and packages are compiled in parallel, so one thread for each costs least.
gcflags             = '-gcflags=$(1)=$(strip $(2) -dwarf=false -c=1)'
COMPILE_FLAGS      := -trimpath $(call gcflags,all) $(foreach packages,$(UNOPTIMISED),$(call gcflags,$(packages),-N -l)) \
	$(foreach packages,$(OPTIMISED),$(call gcflags,$(packages)))
export CGO_ENABLED ?= 0
export GOFLAGS     := $(strip $(COMPILE_FLAGS) $(filter-out $(COMPILE_FLAGS),$(GOFLAGS)))

# Compilers, linkers and analysers trade memory for CPU time.
LESS_GC := GOGC=800 GOMEMLIMIT=3GiB

# Modules beside the product's, so that their requirements do not become its own.
MODULES := tools test/deploy test/web test/kube
# A literal that names an embedded type says where its fields belong, so go fix leaves it.
FIXERS := -embedlit=false
# The build tags of the tests that plain go test leaves out. docs/development/building.md explains them.
ALL_TAGS := long,sweep,lab,load,compat,evaluators
# The labs that make test runs: one real fault, and the tests of probe that have the tag lab.
QUICK_LABS = TestTheDemonstration \
	$(shell grep -rlx '//go:build lab' probe | xargs sed -n 's/^func \(Test[A-Za-z0-9_]*\).*/\1/p')
# The labs that CI runs.
LAB_SAMPLE := TestFaultsAreCalledByTheirNames TestARollingRestartWithNewAddressesShowsNoFailingPath \
	TestFaultsOfDataPlanes TestDualStackWatchesEveryPathInBothFamilies TestAdvice_Sample \
	TestInspection_AgreesWithTheKernel TestChoose_RejectsANameThatSelectsNothing TestChoose_AllIsEveryRowOfEveryTable
# The parts of make test-release: all that .ci/run leaves out.
PARTS ?= check race tool-tests evaluators web seeds e2e lab-tests load-tests faults damage gray soak \
	test-cluster test-planes test-kernels test-fresh
# Packages that the race detector leaves out. mesh/diagnose runs in one goroutine, the timers of testing/synctest in
# mesh/gossip crash the runtime with it, and probe/evidence/read misses its time limits. filecheck starts no goroutine,
# and the detector's own memory would exceed the limit that it tests.
NO_RACE := ./mesh/diagnose/... ./mesh/gossip/... ./probe/evidence/read ./internal/server/filecheck

# $(call except,PATTERNS,OTHERS) lists the packages that match PATTERNS and not OTHERS.
except = $(filter-out $(shell go list $(2)),$(shell go list $(1)))
# $(call each,TARGETS) makes the targets one after the other, also after one has failed.
each = MAKE="$(MAKE)" test/parts.sh $(1)
# make check vets, so go test need not. .cache/TARGET.json records how long each test took. The tests themselves run
# with the usual garbage collector, and build programs without the race detector.
GOTEST = $(LESS_GC) $(TOOL) gotestsum --format pkgname --format-icons text --format-hide-empty-pkg --hide-summary skipped \
	--jsonfile $(CURDIR)/.cache/$@.json -- -vet=off -shuffle=on -timeout $(TEST_TIMEOUT) -exec 'env -u GOGC -u GOMEMLIMIT CGO_ENABLED=0'
# $(call only,TESTS) is the flag that selects the named tests.
only = -run "^($$(echo $(1) | tr ' ' '|'))\$$"
# $(call sample,TESTS,PACKAGE) runs the named tests one at a time, and fails if one was skipped or has been renamed.
sample = $(GOTEST) -parallel 1 $(call only,$(1)) $(2) && for t in $(1); do \
	grep -q "\"Action\":\"pass\".*\"Test\":\"$$t\"" $(CURDIR)/.cache/$@.json || \
	{ echo "$$t did not run: it needs root, or has another name" >&2; exit 1; }; done

TEST_TIMEOUT    ?= 30m
CLUSTER_TIMEOUT ?= 180m
PKG          ?= ./...
RUN          ?=
TAGS         ?=
COUNT        ?= 20
JOBS         ?= 4
BENCH        ?= .
FUZZTIME     ?= 10s
DEMO_SECONDS ?= 0
SOAK_MINUTES ?= 30
export DAMAGE ?= 50
LABS         ?= 10
GRAY         ?= all
GRAY_LABS    ?= 2
QUIET_MINUTES ?= 2
NODES        ?= 5000
MEMORY       ?= 1843MiB
LOAD_FLAGS   ?=
HOURS        ?= 3
SEED         ?= 1
FAULTS       ?= all
PAIRS        ?= 0
LAB_NODES    ?= 5
PLANE        ?=
EVERYWHERE   ?=
KERNEL       ?= 6.1,5.10
RECORD       ?=

# The images, by the same names and tags as deploy/deploy.sh takes.
IMAGE_TAG         ?= $(shell sed -n 's/^IMAGE_TAG=.*:-\(.*\)}/\1/p' deploy/deploy.sh)
SERVER_IMAGE_NAME ?= $(shell sed -n 's/^SERVER_IMAGE_NAME=.*:-\(.*\)}/\1/p' deploy/deploy.sh)
AGENT_IMAGE_NAME  ?= $(shell sed -n 's/^AGENT_IMAGE_NAME=.*:-\(.*\)}/\1/p' deploy/deploy.sh)
SERVER_IMAGE_TAG  ?= $(IMAGE_TAG)
AGENT_IMAGE_TAG   ?= $(IMAGE_TAG)
PLATFORMS         ?= amd64 arm64
# The registry of the images, such as registry.example.org/team. An image name with a slash ignores it.
REGISTRY          ?=
# The directory of the images' archives.
IMAGE_DIR         := bin/images
# The chart that make push uploads; empty for none. Only one that you name must find a place in the registry.
CHART             := deploy/helm/netchecker
# The private key that signs a release, or none.
KEY               ?=
# The folder that the release will be published in, for the manifest of kubectl's plugin.
RELEASE_URL       ?=
# The systems besides Linux that a release has netcheck for.
CLIENTS           ?= darwin/amd64 darwin/arm64 windows/amd64
# Whom the packages name as their maintainer; by default the author of the last commit.
MAINTAINER        ?= $(shell git log -1 --format='%an <%ae>' 2>/dev/null)

PREFIX  ?= /usr/local
# Not every shell expands the tilde in PREFIX=~/.local.
prefix   = $(shell p='$(PREFIX)'; case $$p in (\~/*) p=$$HOME/$${p#*/} ;; (/*) ;; (*) p=$$PWD/$$p ;; esac; echo "$${p%/}")
BINDIR   = $(DESTDIR)$(prefix)/bin
UNITDIR  = $(DESTDIR)$(prefix)/lib/systemd/system
UNITS   := netchecker-server.service netchecker-agent.service

registry := $(shell echo '$(strip $(REGISTRY))' | tr A-Z a-z | sed 's|^[a-z]*://||; s|/*$$||')
# $(call image,SERVER) and $(call image,AGENT) are the full names.
image = $(if $(findstring /,$($(1)_IMAGE_NAME)),,$(addsuffix /,$(registry)))$($(1)_IMAGE_NAME):$($(1)_IMAGE_TAG)
# $(call binaries,PROGRAM) names a program's file for each platform, as tools/image takes them.
binaries = $(foreach arch,$(PLATFORMS),linux/$(arch)=bin/linux-$(arch)/$(1))
# netcheck starts the images that make image and make push produce with the same variables.
STAMPS = VERSION="$(VERSION)" LINK_FLAGS="$(addprefix -X=netchecker/internal/images.,registry=$(registry) \
	serverName=$(SERVER_IMAGE_NAME) serverTag=$(SERVER_IMAGE_TAG) agentName=$(AGENT_IMAGE_NAME) agentTag=$(AGENT_IMAGE_TAG))"
BUILD  = $(LESS_GC) $(STAMPS) tools/build.sh
# The environment of the scripts in tools/release and tools/goreleaser.
RELEASE_SETTINGS = REGISTRY="$(registry)" $(foreach name,IMAGE_TAG SERVER_IMAGE_NAME AGENT_IMAGE_NAME PLATFORMS CLIENTS \
	MAINTAINER RELEASE_URL KEY,$(name)="$($(name))")

# A target's description follows ## if make help lists it first, else ###.
.PHONY: help
help:
	@sed -n 's/^\([a-z-]*\):[^#]*## /  \1\t/p' Makefile | expand -t 18
	@printf '\nLess often needed:\n'
	@sed -n 's/^\([a-z-]*\):[^#]*### /  \1\t/p' Makefile | expand -t 18

.PHONY: build
build: ## static binaries in bin/
	@$(BUILD) $(COMMANDS)
	@ln -sf netcheck bin/kubectl-netcheck
	@cp deploy/packages/kubectl_complete-netcheck bin/

# It builds only if bin/ is out of date, so that sudo make install needs no Go after make build.
.PHONY: install uninstall
install: ## the programs in PREFIX/bin (/usr/local), and their systemd units
	@if [ -n "$(registry)" ] || [ ! -e bin/kubectl-netcheck ] || \
		[ -n "$$(find go.mod $(ROOMS) deploy -newer bin/netcheck | head -n 1)" ]; then $(MAKE) build; fi
	@umask 022 && mkdir -p "$(BINDIR)" "$(UNITDIR)" && [ -w "$(BINDIR)" ] || \
		{ echo "cannot write to $(BINDIR): run sudo make install, or set PREFIX=~/.local" >&2; exit 1; }
	@install -m 755 $(addprefix bin/,$(COMMANDS) kubectl_complete-netcheck) "$(BINDIR)"
	@ln -sf netcheck "$(BINDIR)/kubectl-netcheck"
	@umask 022 && for unit in $(UNITS); do \
		sed 's|=/usr/bin/\([^ ]*\)|="$(prefix)/bin/\1"|' deploy/packages/$$unit > "$(UNITDIR)/$$unit" || exit 1; \
	done
	@echo "installed $(COMMANDS) in $(BINDIR)"
uninstall: ### remove what make install put into PREFIX
	rm -f $(addprefix "$(BINDIR)"/,$(COMMANDS) kubectl-netcheck kubectl_complete-netcheck) $(addprefix "$(UNITDIR)"/,$(UNITS))

.PHONY: linux-programs
linux-programs:
	@for arch in $(PLATFORMS); do \
		GOOS=linux GOARCH=$$arch OUT=bin/linux-$$arch $(BUILD) netchecker-server netchecker-agent netcheck || exit 1; \
	done

LICENSES := bin/THIRD_PARTY_LICENSES.txt
.PHONY: licenses
licenses:
	@cd tools && go build -o ../bin/licenses ./licenses
	@bin/licenses -targets "$(addprefix linux/,$(PLATFORMS))" -out $(LICENSES) ./cmd/...

# GoReleaser has a module of its own, so that no other target downloads or compiles its 1,800 packages.
.PHONY: goreleaser
goreleaser:
	@echo "go build: bin/goreleaser (minutes, the first time)"
	@cd tools/goreleaser && $(LESS_GC) go build -buildvcs=false $(call gcflags,all,-N -l) -ldflags '-s -w' \
		-o ../../bin/goreleaser github.com/goreleaser/goreleaser/v2

.PHONY: packages
packages: goreleaser licenses ### deb and rpm packages in bin/packages/, for PLATFORMS
	@$(LESS_GC) $(STAMPS) $(RELEASE_SETTINGS) CLIENTS= tools/goreleaser/run.sh packages.yaml
	@mkdir -p bin/packages && mv bin/dist/*.deb bin/dist/*.rpm bin/packages/

.PHONY: image
image: linux-programs licenses ## images of server and agent in bin/images/, OCI archives for PLATFORMS, without Docker
	@cd tools && go build -o ../bin/image ./image
	@bin/image -name "$(call image,SERVER)" -version "$(VERSION)" -out $(IMAGE_DIR)/netchecker-server.tar \
		-license LICENSE -license $(LICENSES) $(call binaries,netchecker-server) $(call binaries,netcheck)
	@bin/image -name "$(call image,AGENT)" -version "$(VERSION)" -out $(IMAGE_DIR)/netchecker-agent.tar \
		-license LICENSE -license $(LICENSES) $(call binaries,netchecker-agent)

.PHONY: push
push: ## make image, then upload both images and the chart to REGISTRY
	$(if $(and $(findstring /,$(call image,SERVER)),$(findstring /,$(call image,AGENT))),,\
		$(error want a registry, as in: make push REGISTRY=registry.example.org/team))
	@$(MAKE) image
	@cd tools && go build -o ../bin/push ./push
	@bin/push $(if $(filter http://%,$(REGISTRY)),-plain-http) -chart "$(CHART)" \
		$(if $(filter file,$(origin CHART)),-chart-optional) \
		$(IMAGE_DIR)/netchecker-server.tar $(IMAGE_DIR)/netchecker-agent.tar

.PHONY: release
release: setup-release ### the release of this commit in bin/release/, built twice, with SBOMs and checksums, signed with KEY
	@$(RELEASE_SETTINGS) tools/release/check.sh
	@$(MAKE) goreleaser
	@cd tools && go build -o ../bin/ ./image ./licenses ./pin github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod
	@$(RELEASE_SETTINGS) tools/release/release.sh

.PHONY: test test-release test-all test-labs test-slow
test: setup-lab build ## linters, unit and integration tests, and one real fault in a lab (about 12 minutes)
	+@$(call each,unit fmt vet lint unit-labs)
	@[ "$$(id -u)" = 0 ] || echo "not root: skipped the tests that need network namespaces or mounts, the real fault among them"

test-release: export NETCHECKER_KUBERNETES = newest
test-release: export PAIRS = 10
test-release: export SOAK_MINUTES = 5
test-release: root ## all that .ci/run leaves out, or only PARTS, one after the other (root; hours)
	+@$(call each,$(PARTS))

.PHONY: root
root:
	@[ "$$(id -u)" = 0 ] || { echo "this target needs root: its tests would be skipped" >&2; exit 1; }

test-all: test ### make test, then the race detector, all seeds, labs, load, browser and deployment tests
	+@$(call each,test-labs test-slow)
test-labs:
	+@$(call each,e2e lab-tests load-tests web)
test-slow:
	+@$(call each,race compat deployment tool-tests evaluators seeds check)

# With -p 1, go test neither compiles nor tests another package while a lab or a cluster runs.
.PHONY: unit unit-labs race compat deployment tool-tests evaluators web lab-sample cluster-sample seeds e2e lab-tests load-tests
unit:
	@$(GOTEST) -tags "$(TAGS)" -p 4 ./...
unit-labs: setup-lab
	@$(GOTEST) -tags lab -p 1 $(call only,$(QUICK_LABS)) ./test/e2e ./probe/...
# client-go is most of what has to be compiled again, which takes half as long without optimisation and debug information.
race: setup-lab setup-race
	@CGO_ENABLED=1 $(GOTEST) -tags long,lab -race -gcflags 'k8s.io/client-go/...=-N -l -dwarf=false' \
		$(call except,./api/... ./cmd/... ./internal/... ./mesh/... ./probe/...,$(NO_RACE))
compat:
	@$(GOTEST) -tags compat -parallel 5 ./test/compat
evaluators:
	@$(LESS_GC) test/evaluators.sh >/dev/null
	@$(GOTEST) -tags evaluators ./test/evaluators
deployment: setup-deploy
	@cd test/deploy && $(GOTEST) ./...
tool-tests: setup-deploy setup-release setup-packages
	@cd tools && $(GOTEST) ./...
web: setup-lab setup-page
	@cd test/web && $(GOTEST) ./...
lab-sample: setup-lab setup-planes setup-advice setup-firewalls
	@$(call sample,$(LAB_SAMPLE),-tags lab ./test/e2e)
cluster-sample: setup-lab
	@cd test/kube && $(GOTEST) ./policies
	@cd test/kube && $(call sample,TestCluster_Sample,-timeout $(CLUSTER_TIMEOUT) ./e2e)
seeds: TEST_TIMEOUT = 60m
seeds:
	@$(GOTEST) -tags sweep -p 1 ./...
# Labs mostly wait, so three run at a time. A test that loads the machine does not call t.Parallel.
e2e: TEST_TIMEOUT = 120m
e2e: root setup
	@$(GOTEST) -tags lab -parallel 3 ./test/e2e
lab-tests: root setup-lab setup-planes setup-advice setup-firewalls
	@$(GOTEST) -tags lab,sweep -p 1 ./test/lab/... ./probe/engine ./probe/evidence/read
load-tests: setup-lab
	@$(GOTEST) -tags load -p 1 ./test/load ./test/attack

# Copies that run at once are the load, and a test that mostly waits is done sooner.
.PHONY: repeat
repeat: ### the tests of PKG (or those that match RUN) COUNT times in random order, JOBS at once, to find flaky ones
	@GOFLAGS="$(GOFLAGS) -tags=$(or $(TAGS),$(ALL_TAGS))" test/repeat.sh "$(PKG)" "$(COUNT)" "$(JOBS)" -test.run "$(RUN)" -test.timeout $(TEST_TIMEOUT)

.PHONY: rounds
rounds: ### compare the findings of every round between the commits OLD and NEW (HEAD); takes RUN and ROUNDS_FLAGS
	@cd tools && go run ./rounds -dir .. -run "$(RUN)" $(ROUNDS_FLAGS) "$(or $(OLD),$(error OLD: want a commit))" $(NEW)

.PHONY: test-cluster
test-cluster: setup-lab setup-cluster setup-deploy ### the tests on a real Kubernetes on this machine (root)
	@if [ "$$(id -u)" != 0 ]; then echo "make test-cluster is not run as root: only etcd and the API server are tested, a cluster needs namespaces, mounts and cgroups"; fi
	@cd test/kube && go run ./programs/build $$([ "$$(id -u)" = 0 ] || echo -control-plane)
	@cd test/kube && $(GOTEST) -p 1 -timeout $(CLUSTER_TIMEOUT) ./...

.PHONY: test-planes
test-planes: setup-lab setup-cluster setup-cilium ### netchecker where Calico or Cilium connects the pods of a real Kubernetes (root)
	cd test/kube && NETCHECKER_NETWORKS=all go test -count=1 -v -run 'TestCalico|TestCilium' -timeout $(CLUSTER_TIMEOUT) ./e2e

# $(call given,VARIABLE) is empty unless the command line sets it: the defaults above are those of other targets.
given = $(if $(filter command,$(origin $(1))),$($(1)))

.PHONY: test-kernels
test-kernels: root setup-lab setup-planes setup-kernels ### labs on Debian's Linux KERNEL (6.1,5.10) in QEMU; takes PLANE, FAULTS or DAMAGE and SEED, and RECORD=1
	NETCHECKER_KERNEL="$(or $(KERNEL),$(error KERNEL: want 6.1 or 5.10))" NETCHECKER_PLANE="$(PLANE)" NETCHECKER_FAULTS="$(call given,FAULTS)" \
		NETCHECKER_DAMAGE="$(call given,DAMAGE)" NETCHECKER_SEED=$(SEED) NETCHECKER_RECORD=$(RECORD) \
		go test -tags lab -count=1 -vet=off -v -run '^TestKernels$$' -timeout 10h ./test/e2e | grep --line-buffered -v "^==="

# What README's commands need in a Debian that has never seen the project, tried in one.
.PHONY: test-fresh
test-fresh: ### README's first commands in a fresh Debian root (root; 3 to 4 minutes)
	@test/fresh.sh

# setup-PURPOSE installs what one purpose needs, and every target names its own: nobody waits for a
# browser who wants to see the demonstration.
.PHONY: setup
setup: ## as root: install the programs that tests need
	@test/setup.sh
setup-%:
	@test/setup.sh $*

.PHONY: check check-product check-modules lint-modules workflows fmt vet fix lint lint-untagged vuln tree
check: check-product check-modules workflows tree ## gofmt, vet, go fix, staticcheck, govulncheck, actionlint and the rules on the tree
check-product: fmt vet fix lint lint-untagged vuln
check-modules:
	@for m in $(MODULES); do echo "vet, go fix and staticcheck in $$m"; (cd $$m && export $(LESS_GC) && \
		go vet ./... && go fix $(FIXERS) -diff ./... && $(TOOL) staticcheck ./...) || exit 1; done
# Each module has its own dependencies to compile, so this leaves out those without new code.
lint-modules: LAST_RELEASE = $(shell sed -n 's/^\t{commit: "\([^"]*\)".*/\1/p' test/compat/compat_test.go | tail -n 1)
lint-modules:
	@for m in $(MODULES); do git diff --quiet $(LAST_RELEASE) -- $$m && continue; \
		echo "staticcheck in $$m"; (cd $$m && $(LESS_GC) $(TOOL) staticcheck ./...) || exit 1; done
workflows:
	$(TOOL) actionlint
fmt:
	@bad=$$(gofmt -l $(ROOMS)); test -z "$$bad" || { echo "gofmt would change:"; echo "$$bad"; exit 1; }
vet:
	$(LESS_GC) go vet -tags $(ALL_TAGS) ./...
fix:
	$(LESS_GC) go fix $(FIXERS) -tags $(ALL_TAGS) -diff ./...
lint:
	$(LESS_GC) $(TOOL) staticcheck -tags $(ALL_TAGS) ./...
# It finds the helpers that lack the tag of their only users.
lint-untagged:
	$(LESS_GC) $(TOOL) staticcheck ./...
vuln:
	@tools/govulncheck.sh
tree:
	go test ./test/tree

.PHONY: docs
docs: ## regenerate the flag, command, metric, Helm value and cause references in docs/reference
	go test -count=1 -vet=off -run Pages ./test/docgen -update
	go test -count=1 -vet=off -run Markdown ./api/web/internal/help -update

.PHONY: manifests
manifests: ## regenerate deploy/base and the rules and monitors in deploy/monitoring from the Helm chart
	go run ./internal/netcheck/chart/manifests

.PHONY: dashboards
dashboards: ### regenerate the Grafana dashboards in deploy/ from tools/dashboards
	cd tools && go run ./dashboards

.PHONY: bench
bench: setup-lab setup-bench ### all benchmarks, or those that match BENCH
	go test -tags $(ALL_TAGS) -run '^$$' -bench '$(BENCH)' -benchmem -timeout 60m -p 1 ./...

.PHONY: fuzz
fuzz: ### every fuzz function for FUZZTIME
	@grep -r --include='*_test.go' -o '^func Fuzz[A-Za-z0-9_]*' $(ROOMS) | grep -v /testdata/ | sort | \
	while IFS=: read -r file func; do \
		echo "fuzz $$(dirname $$file) $${func#func }"; \
		go test "./$$(dirname $$file)" -run '^$$' -fuzz "^$${func#func }\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 50x || exit 1; \
	done

.PHONY: lab
lab: setup-lab setup-planes ### a cluster network of LAB_NODES nodes with data plane PLANE until Ctrl-C (root)
	@mkdir -p bin && go build -o bin/lab ./test/lab/cmd/lab
	bin/lab -nodes $(LAB_NODES) -plane "$(PLANE)"

.PHONY: stage
stage: setup-lab build ### the lab with all programs in it; break it by typing, as in: inject fw-8472-in 3 (root)
	go run ./test/lab/cmd/stage -nodes $(LAB_NODES) -listen 127.0.0.1:31081

.PHONY: demo
demo: setup-lab build ## a small mesh on this machine for DEMO_SECONDS, with a fault that lasts until Enter
	bin/netchecker-demo -seconds $(DEMO_SECONDS)

# A failing test must fail the target, although its output is filtered.
faults damage gray endure test-kernels: private SHELL := bash -o pipefail

.PHONY: faults
faults: root setup-lab setup-planes setup-advice setup-firewalls build ### FAULTS (all) on data plane PLANE (each) named and ended by their advice, and PAIRS at once (root)
	NETCHECKER_PLANE="$(PLANE)" NETCHECKER_FAULTS="$(FAULTS)" NETCHECKER_LABS=$(call given,LABS) NETCHECKER_PAIRS=$(PAIRS) NETCHECKER_SEED=$(SEED) go test -tags lab -count=1 -v -run "FaultsAreCalled|TwoFaults|FaultsOfDataPlanes|ReportedFaults" -parallel 1 -timeout 5h ./test/e2e | grep --line-buffered -e ADVICE -e "^  | " -e VERDICT -e wrong: -e says -e TABLE -e FAIL

.PHONY: damage
damage: root setup-lab setup-planes setup-advice setup-firewalls build ### DAMAGE random damages from SEED on and a fifth as many gray ones, in LABS labs at a time, judged by the oracle (root)
	NETCHECKER_PLANE=$(PLANE) NETCHECKER_EVERYWHERE=$(EVERYWHERE) NETCHECKER_DAMAGE="$$DAMAGE" NETCHECKER_SEED=$(SEED) NETCHECKER_LABS=$(LABS) go test -tags lab -count=1 -v -run 'RandomDamage$$' -timeout 5h ./test/e2e | grep --line-buffered -v -e "^===" -e "--- PASS" -e "all paths ok"

.PHONY: gray
gray: root setup-lab ### the gray faults in GRAY (all) at 12 nodes, in GRAY_LABS labs at a time; the quiet row lasts QUIET_MINUTES (root)
	NETCHECKER_GRAY="$(GRAY)" NETCHECKER_LABS=$(GRAY_LABS) NETCHECKER_QUIET=$(QUIET_MINUTES) go test -tags lab -count=1 -v -run GrayFaults -timeout $$(($(QUIET_MINUTES) + 300))m ./test/e2e | grep --line-buffered -v -e "^===" -e "--- PASS" -e "all paths ok"

.PHONY: soak
soak: root setup-lab setup-race build ### the whole system under load for SOAK_MINUTES (root)
	NETCHECKER_SOAK=$(SOAK_MINUTES)m CGO_ENABLED=1 go test -tags lab -race -count=1 -v -run Soak -timeout $$(($(SOAK_MINUTES) + 10))m ./test/e2e

.PHONY: endure
endure: root setup-lab build ### faults and restarts by chance in one lab for HOURS, of which SEED repeats a run (root)
	NETCHECKER_ENDURE=$(HOURS)h NETCHECKER_SEED=$(SEED) go test -tags lab -count=1 -v -run Endurance -timeout 48h ./test/e2e | grep -v "^==="

.PHONY: load
load: build ### the real server under the load of NODES nodes, with what it costs and finds in each phase
	@go build -o bin/load ./test/load
	bin/load -server bin/netchecker-server -nodes $(NODES) -memory $(MEMORY) -seed $(SEED) $(LOAD_FLAGS)

.PHONY: clean
clean: ## remove what make made
	rm -rf bin .cache
