# LineraDB. `make help` lists what there is to say; README.md and docs/guides/development.md explain it.
#
# One tree of objects per configuration, build/<config>/: "release" (-O2, LTO) makes the programs in bin/,
# "test" (no LTO, DASSERT on, warnings are errors) makes what `make check` runs, "san-..." are the sanitizer
# builds (SAN=...), of which "san-quick" compiles soonest,
# "quick" (no optimisation, combined sources) is for `make quickstart`, "draft" is "quick" with DASSERT and backtraces,
# "trained" is "release" guided by a profile of "training".

.DELETE_ON_ERROR:
MAKEFLAGS += --no-builtin-rules
SHELL   := /bin/bash
CC      ?= gcc
PREFIX  ?= /usr/local
DESTDIR ?=
SAN     ?=
BUILD   ?= $(if $(SAN),san-$(subst $(comma),-,$(SAN)),release)
comma   := ,
ifeq ($(origin CC),default)
CC      := gcc
endif

OBJCOPY ?= $(shell $(CC) -print-prog-name=objcopy)
OUT     := build/$(BUILD)
VERSION := $(shell sed -n 's/^.define LINERA_VERSION  *"\(.*\)"/\1/p' lib/base/version.h)

# ---- what comes from Debian: packages.txt is the one list, scripts/deps installs it -------------------
PKGS      := libuv libssl libcrypto libsodium libcurl libcjson libpq readline liblz4 \
             libzstd zlib libzip libxxhash gmp icu-i18n icu-uc libpcre2-8 libprotobuf-c ldap lber cjose jansson
PKG_CFLAGS := $(patsubst -I%,-isystem %,$(filter-out -I/usr/include,$(shell pkg-config --cflags-only-I $(PKGS) 2>/dev/null)))
# scripts/fetch-parser fills PARSER unless the system has libpg_query 17. The folder need not exist.
PARSER     := build/parser
PKG_LIBS   := -Wl,--as-needed $(shell pkg-config --libs $(PKGS) 2>/dev/null) -L$(PARSER)/lib -lpg_query -lstemmer -lcrypt -lboost_context -lpthread -lm

# ---- flags -----------------------------------------------------------------------
# DEBUG=-g1 keeps only what a backtrace needs, and compiles the same code sooner. A value such as DEBUG=1 is meant for other programs.
DEBUG  := $(or $(filter -%,$(DEBUG)),-g)
BASE   := -std=c17 -D_GNU_SOURCE $(DEBUG) -pipe -fvisibility=hidden -fno-omit-frame-pointer -fno-common -ffp-contract=off -fPIE
WARN   := -Wall -Wextra -Wpedantic -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition \
          -Wpointer-arith -Wcast-qual -Wwrite-strings -Wundef -Wvla -Wformat=2 -Wconversion -Wno-sign-conversion
# Unlike gcc, clang warns of casts in the macros of protobuf-c, and of fields that a nested initializer leaves zero.
ifneq ($(findstring clang,$(CC)),)
WARN   += -Wno-cast-qual -Wno-missing-field-initializers
endif
HARDEN := -fstack-protector-strong -fstack-clash-protection
INC    := -I. -Ilib -I$(OUT)/gen/lib $(PKG_CFLAGS)

ifneq ($(SAN),)
OPT     := $(if $(filter san-quick,$(BUILD)),-Og -g1,-O1) -fsanitize=$(SAN) -fno-sanitize-recover=all -DLINERA_DEBUG -DHEAP_ON_MALLOC
LDOPT   := -fsanitize=$(SAN)
else ifneq ($(filter release training trained,$(BUILD)),)
UNITY    := 1
COMBINED := linera-node linera-chaos linera-dump
PROFILE_training := -fprofile-generate
# gcc then copies code for likely values, and warns of sizes in copies that cannot be reached.
PROFILE_trained  := -fprofile-use -fprofile-correction -fprofile-partial-training -Wno-coverage-mismatch \
                    -Wno-stringop-overread -Wno-stringop-overflow
# The inlining limit is that of -O3: it saves 3 % of the instructions for 1 % more code.
# Without the name of this folder, two builds of one commit have the same bytes.
LDOPT   := -O2 --param=max-inline-insns-auto=30 -flto=auto -fno-plt '-ffile-prefix-map=$(CURDIR)=.' $(PROFILE_$(BUILD))
OPT     := $(LDOPT) -D_FORTIFY_SOURCE=2
PKG_LIBS += -lmimalloc
AR      := gcc-ar
else ifneq ($(filter quick draft,$(BUILD)),)
UNITY   := 1
OPT     := -O0 $(if $(filter draft,$(BUILD)),-g1 -DLINERA_DEBUG,-g0)
WARN    := $(if $(filter draft,$(BUILD)),$(WARN) -Werror=implicit-function-declaration,-w)
HARDEN  :=
LDOPT   :=
PKG_LIBS += -lmimalloc
else ifeq ($(BUILD),coverage)
# Even -Og removes a tenth of the lines before gcc counts them.
OPT     := -O0 -g0 -DLINERA_DEBUG
WARN    := -w
LDOPT   := --coverage
$(OUT)/lib/%.o: CFLAGS_ALL += --coverage
PKG_LIBS += -lmimalloc
else
OPT     := -O1 -DLINERA_DEBUG
LDOPT   :=
PKG_LIBS += -lmimalloc
WERROR  ?= 1
endif
# In a unit, one file's variable may have the name of another file's function.
ifdef UNITY
WARN    += -Wno-shadow
endif
ifneq ($(WERROR),)
WARN    += -Werror
endif

CFLAGS_ALL  := $(BASE) $(OPT) $(WARN) $(HARDEN) $(INC) $(CFLAGS) -I$(PARSER)/include
# Test builds link some 200 programs, which mold does in a fraction of the time.
ifneq ($(and $(filter test draft san-quick coverage,$(BUILD)),$(shell command -v mold)),)
LDOPT       += -fuse-ld=mold
else
# Packed relocations spare each process the reading of 1.3 MiB at its start. They need glibc 2.36, and mold 1.10 writes them wrongly.
LDOPT       += $(shell grep -qs GLIBC_ABI_DT_RELR "$$($(CC) -print-file-name=libc.so.6)" && echo -Wl,-z,pack-relative-relocs)
endif
LDFLAGS_ALL := -pie -Wl,-z,relro,-z,now $(LDOPT) $(LDFLAGS)

# ---- sources ------------------------------------------------------------------------------------------
LIB_SRC    := $(sort $(shell find lib -name '*.c' 2>/dev/null))
PROTO_SRC  := $(sort $(shell find lib -name '*.proto' 2>/dev/null))
PROGRAMS   := $(sort $(notdir $(patsubst %/,%,$(wildcard src/*/))))
TEST_SRC   := $(sort $(shell find tests -name 'test_*.c'))
TEST_COMMON := $(sort $(wildcard tests/common/*.c))
BENCH_SRC  := $(sort $(wildcard tests/bench/bench_*.c))
FUZZ_SRC   := $(sort $(wildcard tests/fuzz/fuzz_*.c))

# Generated sources: <out>/gen/lib/..., made by rules in the *.mk file of the layer that owns them.
GEN_SRC :=
GEN_HDR :=
GEN_HDR += $(PROTO_SRC:lib/%.proto=$(OUT)/gen/lib/%.pb-c.h)
GEN_SRC += $(PROTO_SRC:lib/%.proto=$(OUT)/gen/lib/%.pb-c.c)
-include $(wildcard lib/*/*.mk lib/*/*/*.mk)

# UNITS are the translation units that scripts/unity makes of LIB_SRC. An edit can make two names clash, and a folder changes when a
# file leaves it.
# Goals that compile nothing in this configuration must work without the libraries, and must not create its folder.
OTHER_GOALS := deps quickstart check% clean conformance coverage deb dist format% fuzz help lint manual planted raft-log release sim uninstall
ifneq ($(and $(UNITY),$(filter-out $(OTHER_GOALS),$(or $(MAKECMDGOALS),all))),)
MAKE_UNITS = mkdir -p $(OUT)/units && units=$$(scripts/unity $(OUT)/units $(LIB_SRC)) && echo UNITS := $$units >$(OUT)/units.mk
include $(OUT)/units.mk
$(OUT)/units.mk: scripts/unity $(LIB_SRC) $(foreach d,$(sort $(dir $(LIB_SRC))),$(d) $(wildcard $(d)*.h)) | $(if $(filter deps,$(MAKECMDGOALS)),,$(OUT)/libraries-checked)
	@$(MAKE_UNITS)
# For `make clean all`, which removes them after their list was read.
$(or $(UNITS),$(OUT)/units/none) &:
	@$(MAKE_UNITS)
endif

LIB_OBJ  := $(if $(UNITY),$(UNITS:.c=.o),$(LIB_SRC:%.c=$(OUT)/%.o)) $(GEN_SRC:$(OUT)/%.c=$(OUT)/%.o)
LIB      := $(OUT)/liblinera.a
PROG_BIN := $(PROGRAMS:%=$(OUT)/bin/%) $(OUT)/bin/linera-cluster
TEST_BIN := $(TEST_SRC:%.c=$(OUT)/%)
BENCH_BIN := $(BENCH_SRC:%.c=$(OUT)/%)
# Fuzzers as tests: their corpora and what once crashed them, without libFuzzer.
REPLAY_BIN := $(FUZZ_SRC:tests/fuzz/%.c=$(OUT)/tests/fuzz/test_%)

.PHONY: all programs tests help
.DEFAULT_GOAL := all
all: programs   ## build the programs in bin/ (the default)

# Programs of the release build also stand in bin/, where users and tests look for them.
programs: $(PROG_BIN) $(if $(filter release,$(BUILD)),$(PROGRAMS:%=bin/%))

$(PROGRAMS:%=bin/%): bin/%: $(OUT)/bin/%
	@mkdir -p bin
	@cp -f $< $@

tests: $(TEST_BIN) $(REPLAY_BIN) $(PROG_BIN)

# For their warnings: the C files under tests/ that `make tests` does not compile. Two need libraries that may be missing.
OTHER_SRC := $(filter-out %/target_lmdb.c %/target_rocksdb.c,$(wildcard tests/bench/*.c tests/programs/*.c tests/programs/*/*.c)) \
             tests/unit/sql/bind/record_cases.c src/combined.c
other-objects: $(OTHER_SRC:%.c=$(OUT)/%.o)
.PHONY: other-objects

# Of two functions with one name in an archive, the linker may take either in silence.
$(LIB): $(LIB_OBJ)
	@mkdir -p $(@D)
	@rm -f $@
	@nm -gP $(LIB_OBJ) 2>/dev/null | awk '$$2 == "T" && seen[$$1]++ { print $$1 " is defined twice"; bad = 1 } END { exit bad }' >&2
	@$(AR) rcs $@ $(LIB_OBJ)

# Every object waits for the generated headers, so a missing or unsupported library is reported before anything is compiled.
BUILD_ENV       = CC='$(CC)' CFLAGS='$(CFLAGS)' LDFLAGS='$(LDFLAGS)'
CHECK_LIBRARIES = $(BUILD_ENV) scripts/check-libraries $(PKGS) libxml-2.0
$(GEN_HDR) $(GEN_SRC): | $(OUT)/libraries-checked
$(OUT)/libraries-checked:
	@$(CHECK_LIBRARIES)
	@$(BUILD_ENV) scripts/fetch-parser $(PARSER)
	@mkdir -p $(@D) && touch $@
check-libraries: ## name the libraries that are missing or have an unsupported version
	@$(CHECK_LIBRARIES)
.PHONY: check-libraries

$(OUT)/%.o: %.c $(wildcard $(PARSER)/version) | $(GEN_HDR)
	@mkdir -p $(@D)
	@echo "  CC  $<"
	@$(CC) $(CFLAGS_ALL) -MMD -MP -c -o $@ $<

# If two files of a unit disagree on a name, each is compiled alone. That also reports any other error in terms of its own file.
$(OUT)/units/%.o: $(OUT)/units/%.c $(wildcard $(PARSER)/version) | $(GEN_HDR)
	@echo "  CC  $<"
	@if $(CC) $(CFLAGS_ALL) -MMD -MP -c -o $@ $< 2>$@.log; then cat $@.log >&2; else \
	    files=$$(sed -n 's/^#include "\(.*\)"/\1/p' $<) && rm -f $@.*.o && \
	    for f in $$files; do $(CC) $(CFLAGS_ALL) -c -o $@.$${f//\//-}.o $$f || exit 1; done && \
	    $(CC) $(CFLAGS_ALL) -w -MM -MP -MT $@ -MF $(@:.o=.d) $< && $(CC) -r -o $@ $@.*.o; fi

# Generated code keeps to its generator's style, not to ours.
$(OUT)/gen/%.o: $(OUT)/gen/%.c | $(GEN_HDR)
	@mkdir -p $(@D)
	@$(CC) $(BASE) $(OPT) $(HARDEN) $(INC) $(CFLAGS) -w -MMD -MP -c -o $@ $<

$(OUT)/gen/lib/%.pb-c.c $(OUT)/gen/lib/%.pb-c.h: lib/%.proto
	@mkdir -p $(@D)
	@protoc-c --proto_path=lib --c_out=$(OUT)/gen/lib $< 2> >(grep -v 'protoc-c. is deprecated' >&2)

# A script, which starts the linera-node that lies beside it: so each configuration has one.
$(OUT)/bin/linera-cluster: bin/linera-cluster
	@mkdir -p $(@D)
	@cp -f $< $@

program_objects = $(patsubst %.c,$(OUT)/%.o,$(sort $(wildcard $(1:%=src/%/*.c))))
define PROGRAM_RULE # FILE OBJECTS
$(OUT)/$(1): $(2) $(LIB)
	@mkdir -p $$(@D)
	@echo "  LD  $$@"
	@$(CC) $(LDFLAGS_ALL) -o $$@ $$^ $(PKG_LIBS)
endef
$(foreach p,$(filter-out $(COMBINED),$(PROGRAMS)),$(eval $(call PROGRAM_RULE,bin/$(p),$(call program_objects,$(p)))))

# The programs in COMBINED are copies of one executable: see src/combined.c.
COMBINED_OBJ := $(OUT)/src/combined.o $(patsubst %/main.o,%/renamed_main.o,$(call program_objects,$(COMBINED)))
$(eval $(call PROGRAM_RULE,combined,$(COMBINED_OBJ)))
$(OUT)/src/linera-%/renamed_main.o: src/linera-%/main.c | $(GEN_HDR)
	@mkdir -p $(@D)
	@echo "  CC  $<"
	@$(CC) $(CFLAGS_ALL) -Dmain=main_$* -Wno-missing-prototypes -MMD -MP -c -o $@ $<
$(COMBINED:%=$(OUT)/bin/%): $(OUT)/bin/%: $(OUT)/combined
	@mkdir -p $(@D)
	@printf %s $* >$(OUT)/$*.name && truncate -s 16 $(OUT)/$*.name
	@$(OBJCOPY) --update-section .linera_program=$(OUT)/$*.name $< $@

# The profile is taken once, and stays until build/training is removed. gcc identifies a static function
# by the name of its output too, so -dumpbase gives each object the name that it had in training.
ifeq ($(BUILD),trained)
TRAINED_OBJ := $(sort $(LIB_OBJ) $(COMBINED_OBJ) $(call program_objects,$(PROGRAMS)))
trainee      = $(@:$(OUT)/%.o=build/training/%)
$(TRAINED_OBJ): CFLAGS_ALL += -dumpbase $(trainee) $(if $(realpath $(trainee).gcda),,-Wno-missing-profile)
$(TRAINED_OBJ): build/training/profile.done
build/training/profile.done:
	@$(MAKE) BUILD=training $(addprefix build/training/bin/linera-,node admin bench cluster)
	@find build/training -name '*.gcda' -delete
	@echo "  RUN scripts/train"
	@scripts/train build/training/bin
	@touch $@
endif

# muldefs: a test may stand in for a layer below the one it tests; its own definitions come first and win.
# What tests share is an archive, so that each gets only the stand-ins that it asks for.
TEST_COMMON_OBJ := $(TEST_COMMON:%.c=$(OUT)/%.o)
TEST_COMMON_LIB := $(OUT)/tests/libcommon.a
$(TEST_COMMON_LIB): $(TEST_COMMON_OBJ)
	@rm -f $@
	@$(AR) rcs $@ $(TEST_COMMON_OBJ)

$(TEST_BIN): $(OUT)/%: $(OUT)/%.o $(TEST_COMMON_LIB) $(LIB)
	@echo "  LD  $@"
	@$(CC) $(LDFLAGS_ALL) -Wl,-z,muldefs -o $@ $< $(TEST_COMMON_LIB) $(LIB) -lcmocka $(PKG_LIBS)

$(REPLAY_BIN): $(OUT)/tests/fuzz/test_%: $(OUT)/tests/fuzz/%.o $(OUT)/tests/fuzz/replay.o $(TEST_COMMON_OBJ) $(LIB)
	@echo "  LD  $@"
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ -lcmocka $(PKG_LIBS)

$(BENCH_BIN): $(OUT)/%: $(OUT)/%.o $(TEST_COMMON_OBJ) $(LIB)
	@echo "  LD  $@"
	@$(CC) $(LDFLAGS_ALL) -Wl,-z,muldefs -o $@ $< $(TEST_COMMON_OBJ) $(LIB) -lcmocka $(PKG_LIBS)

.SECONDARY:
-include $(shell find $(OUT) -name '*.d' 2>/dev/null)

# ---- what people type -----------------------------------------------------------------------------------
.PHONY: deps quickstart check check-fast check-release check-long unit list-unit clean format format-check lint coverage fuzz bench crash

deps:           ## install what is missing (Debian packages), and update the parser
	@FETCH_PARSER=$${FETCH_PARSER:-update} scripts/deps

quickstart:     ## build, start a node in memory, load a sample, show a join, a mistake and its undo
	@scripts/quickstart

check:          ## set up, build once and run the tests (SAN=address,undefined or SAN=thread for sanitizer builds)
	@SAN=$(SAN) scripts/check

check-fast:     ## the tests for each step: no simulations and few clusters
	@SAN=$(SAN) scripts/check fast

check-release:  ## the release build, operation counts, all seeds, planted bugs, sanitizers and full cppcheck; or some of STAGES="programs counts full planted asan tsan lint"
	@scripts/check release $(STAGES)

check-long:     ## what is too slow for every day: more seeds, the yield mode under ASan, the table of sizes
	@SAN=$(SAN) scripts/check long

# The unit tests of one configuration; TESTS=tests/unit/base narrows them down.
TESTS := tests
UNIT_BIN = $(filter $(OUT)/$(TESTS)%,$(TEST_BIN) $(REPLAY_BIN))
unit: $(UNIT_BIN)
	@scripts/run-tests $(UNIT_BIN)
list-unit:
	@printf '%s\n' $(UNIT_BIN)

# Simulated clusters under faults; every seed prints its trace hash, and the same seed gives the same.
SEEDS ?= 1..100
sim:            ## run the simulations with SEEDS=FROM..TO (1..100)
	@$(MAKE) -s -j2 BUILD=test run-sim SEEDS=$(SEEDS)
.PHONY: sim run-sim
run-sim: $(filter $(OUT)/tests/sim/%,$(TEST_BIN))
	@for t in $^; do LINERA_SEEDS=$(SEEDS) $$t || exit 1; done

PLANTED_BIN = $(patsubst %.c,build/test/%,$(shell grep -l test_notices $(TEST_SRC)))
planted:        ## a table of the planted bugs with BUG in their names, and the first seed that notices each; minutes
	@$(MAKE) -s -j2 BUILD=test $(PLANTED_BIN)
	@tests/sim/planted "$(BUG)" $(PLANTED_BIN)
.PHONY: planted

conformance:    ## random work on every kind of engine with SEEDS=FROM..TO (1..100), against a model
	@$(MAKE) -s -j2 BUILD=test build/test/tests/unit/storage/test_engine_random
	@LINERA_SEEDS=$(SEEDS) build/test/tests/unit/storage/test_engine_random
.PHONY: conformance

RAFT_LOG_BIN := build/test/tests/unit/storage/test_raft_log build/test/tests/unit/storage/test_raft_log_segments
raft-log:       ## the Raft logs under crashes, faults and flips: TIMES (20) as many seeds as in check, from SEED
	@$(MAKE) -s -j2 BUILD=test $(RAFT_LOG_BIN)
	@for t in $(RAFT_LOG_BIN); do RAFT_LOG_TIMES=$(or $(TIMES),20) $(if $(SEED),LINERA_SEED=$(SEED)) $$t || exit 1; done
.PHONY: raft-log

C_FILES = $(filter %.c %.h,$(shell scripts/list-sources))
format:         ## rewrite the sources in the project's style
	@clang-format -i $(C_FILES)

format-check:
	@clang-format --dry-run -Werror $(C_FILES)

lint:           ## warnings as errors, layering, cppcheck on new code, shellcheck, mypy, formatting
	@scripts/lint

docs:           ## write the tables of docs/reference/sql.md and docs/reference/metrics.md, and the dashboards, from the sources
	@scripts/sql-reference
	@scripts/metrics-reference
	@scripts/dashboards
.PHONY: docs

manual:         ## the manual, the design and the slides as web pages and PDF, in build/manual (installs the tools for it)
	@scripts/deps --build python3 cmark-gfm graphviz weasyprint poppler-utils fonts-open-sans fonts-dejavu-core
	@scripts/manual/build build/manual
.PHONY: manual

coverage:       ## line coverage of lib/ by a part of the tests; fails unless it is above 85 %
	@scripts/coverage

FUZZ_BIN := $(FUZZ_SRC:tests/fuzz/%.c=build/fuzz/bin/%)
FUZZ_SECONDS ?= 60
fuzz:           ## run every fuzzer for FUZZ_SECONDS (clang's libFuzzer with ASan and UBSan)
	@$(MAKE) -s -j2 CC=clang SAN=fuzzer-no-link,address,undefined BUILD=fuzz build/fuzz/liblinera.a $(FUZZ_BIN)
	@for f in $(FUZZ_BIN); do n=$$(basename $$f); echo "== $$f"; mkdir -p build/fuzz/corpus/$$n; \
	    $$f -max_total_time=$(FUZZ_SECONDS) -rss_limit_mb=4096 build/fuzz/corpus/$$n \
	    $$(ls -d tests/fuzz/corpus/$$n tests/fuzz/regressions/$$n 2>/dev/null) || exit 1; done

build/fuzz/bin/%: tests/fuzz/%.c tests/common/wire_world.c tests/common/any_message.c tests/common/control_world.c tests/common/http_world.c build/fuzz/liblinera.a
	@mkdir -p $(@D)
	@clang $(BASE) -O1 -fsanitize=fuzzer,address,undefined -DLINERA_DEBUG -DHEAP_ON_MALLOC $(INC) -I$(PARSER)/include -o $@ $^ $(PKG_LIBS)

bench: $(BENCH_BIN) ## run the micro-benchmarks
	@for b in $(BENCH_BIN); do echo "== $$b"; $$b || exit 1; done

# 77: the instructions could not be compared, and the script has said so.
bench-counts: programs ## compare the instructions, calls, messages, proposals and bytes of typical operations with the baseline; ARGS=--rewrite updates it
	@scripts/deps --build valgrind python3-psycopg python3-psycopg2
	@LINERA_BIN=$(OUT)/bin tests/bench/counts $(ARGS) || [ $$? -eq 77 ]
.PHONY: bench-counts

bench-readme: programs ## measure the README's table of speeds against PostgreSQL 15; ARGS=--help lists the options
	@scripts/deps --build postgresql-15 sysbench python3-psycopg2
	@LINERA_BIN=$(OUT)/bin tests/bench/headline $(ARGS)
.PHONY: bench-readme

bench-page: programs ## measure all tables of docs/reference/benchmarks.md, in several hours; ARGS=--help lists the options
	@scripts/deps --build postgresql-15 sysbench python3-psycopg2 librocksdb-dev liblmdb-dev
	@LINERA_BIN=$(CURDIR)/$(OUT)/bin tests/bench/page $(ARGS)
.PHONY: bench-page

# Needs two libraries that nothing else does; figures that count come from BUILD=release.
COMPARE_SRC := tests/bench/compare_engines.c $(wildcard tests/bench/target_*.c)
COMPARE_BIN := $(OUT)/tests/bench/compare_engines
$(COMPARE_BIN): $(COMPARE_SRC:%.c=$(OUT)/%.o) $(LIB)
	@echo "  LD  $@"
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ -lrocksdb -llmdb $(PKG_LIBS)

bench-engines:  ## the storage engine against RocksDB and LMDB (librocksdb-dev, liblmdb-dev); ARGS="--rows 100000"
	@for h in rocksdb/c.h lmdb.h; do echo "#include <$$h>" | $(CC) -fsyntax-only -xc - 2>/dev/null || \
	    { echo "bench-engines: no <$$h>: apt-get install librocksdb-dev liblmdb-dev" >&2; exit 1; }; done
	@$(MAKE) -s $(COMPARE_BIN)
	@$(COMPARE_BIN) $(ARGS)
.PHONY: bench-engines

RUNS ?= 200
crash: all      ## kill -9 a node under load RUNS times and look for lost or half transactions
	@tests/trials/kill9 $(RUNS)

KILLS ?= 100
MINUTES ?= 10
trials: all     ## clusters under load: the leader killed KILLS (100) times, nodes changed, one away for MINUTES (10)
	@tests/trials/kill-leader $(KILLS)
	@tests/trials/stalls
	@tests/trials/grow-and-shrink
	@tests/trials/autoscale
	@tests/trials/away-node $(MINUTES)
	@tests/trials/start-and-kill
	@tests/trials/partition
	@tests/trials/lose-host
	@tests/trials/lose-region
	@tests/trials/disk-pressure $(MINUTES)
	@tests/trials/undo-later $$((60 * $(MINUTES)))
.PHONY: trials

# ---- something to install: docs/design/17-operations.md -------------------------------------------------
# Some shells do not expand the tilde in PREFIX=~/.local.
override PREFIX := $(if $(filter ~/%,$(PREFIX)),$(PREFIX:~/%=$(HOME)/%),$(PREFIX))
BINDIR  ?= $(PREFIX)/bin
DOCDIR  ?= $(PREFIX)/share/doc/linera
UNITDIR ?= $(PREFIX)/lib/systemd/system
ZSHDIR  ?= $(PREFIX)/share/zsh/site-functions
INSTALL_ENV = $(foreach v,DESTDIR PREFIX BINDIR DOCDIR UNITDIR ZSHDIR VERSION OUT PROGRAMS PARSER,$(v)='$(subst ','\'',$($(v)))')
.PHONY: install install-strip uninstall dist deb release

install: $(PROG_BIN) ## install programs, man pages, completions, documents, examples and the systemd unit under PREFIX (/usr/local)
	@$(INSTALL_ENV) scripts/install-files

install-strip: $(PROG_BIN) ## like install, but without debug information
	@$(INSTALL_ENV) scripts/install-files --strip

uninstall:      ## remove what install has installed; stores and the user linera stay
	@$(INSTALL_ENV) scripts/install-files --remove

dist:           ## pack the sources into linera-VERSION.tar.gz
	@scripts/make-dist $(VERSION) .

deb:            ## build the Debian package linera_VERSION_ARCH.deb (installs the tools for it)
	@scripts/make-deb $(VERSION) $(BUILD)

release:        ## sources, package, debug symbols, list of parts and checksums in build/dist, reproducibly
	@scripts/make-release $(VERSION) build/dist

clean:          ## remove everything that was built
	rm -rf build $(PROGRAMS:%=bin/%) linera_*.{deb,parts,sha256} linera-*.{tar.gz,sha256}

help:           ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | awk -F':[^#]*## ' '{ printf "%-16s %s\n", $$1, $$2 }'
