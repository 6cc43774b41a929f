# Hive. `make help` lists the targets. Everything that is built goes to build/ (or build/VARIANT/).
#
# CPPFLAGS, CFLAGS, LDFLAGS and LDLIBS, from the command line or the environment, are added to the project's
# own flags. V=1 shows the whole commands. Without -j, make uses all cores.

# A make that runs below another one has its -j in the environment.
JOBS := $(shell case "$$MAKEFLAGS" in (*j*) ;; (*) echo -j$$(nproc 2>/dev/null) ;; esac)
ifneq ($(JOBS),)
MAKEFLAGS += $(JOBS)
endif
MAKEFLAGS += --no-builtin-rules

VARIANT ?=
BUILD   := build$(if $(VARIANT),/$(VARIANT))
BIN     := $(BUILD)/bin
OBJ     := $(BUILD)/obj

CC      ?= cc
PYTHON  ?= python3
PREFIX  ?= /usr/local

# A user without root has the missing packages in build/packages. All commands then see them, and the programs find
# their libraries in lib/hive-packages, here and where they are installed. Unlike DT_RUNPATH, DT_RPATH also applies
# to what those libraries load.
WITH_PACKAGES := share/tools/with-packages
UNPACKED      := $(wildcard build/packages/usr/lib/*-linux-gnu)
ifneq ($(UNPACKED),)
SHELL       := $(WITH_PACKAGES)
.SHELLFLAGS := /bin/sh -c
RUN_PATH    := -Wl,--disable-new-dtags,-rpath,'$$ORIGIN/../lib/hive-packages'
endif

PACKAGES := libmicrohttpd libcurl libcjson gnutls libuv yaml-0.1 libzstd libnghttp2
SCREEN   := ncursesw
UNIT     := cmocka

# Sanitizer builds: `make test-asan`, `make test-tsan`, or VARIANT=asan with any target.
SANITIZE_asan := -fsanitize=address,undefined -fno-sanitize-recover=undefined
SANITIZE_tsan := -fsanitize=thread
SANITIZE_fuzz := $(SANITIZE_asan) -fsanitize=fuzzer-no-link
SANITIZE      := $(SANITIZE_$(VARIANT))

WARNINGS := -Wall -Wextra -Wshadow -Wvla -Wmissing-prototypes -Wstrict-prototypes -Wpointer-arith -Wwrite-strings
ifdef CI
WARNINGS += -Werror
endif

# Everything is built as for a server on a network: position independent, with checked stack frames and string
# functions, and with a read-only table of library functions. _FORTIFY_SOURCE needs an optimizing compiler,
# and hides errors from sanitizers. Without -fno-semantic-interposition, -fPIC prevents that public functions are
# inlined. -g1 is enough for backtraces, and compiles faster; CFLAGS=-g adds the variables.
LEVEL     := -O2
OPTIMIZE   = $(LEVEL) -g1 -fno-semantic-interposition
HARDEN    := -fPIC -fstack-protector-strong
FORTIFY   := $(if $(SANITIZE)$(filter -O0,$(CFLAGS))$(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
INCLUDES  := -Iinclude -Ihive/common -include hive/banned.h

COMPILE = $(CC) -D_GNU_SOURCE $(FIRST_INCLUDES) $(INCLUDES) $(PACKAGE_FLAGS) -std=c17 $(OPTIMIZE) $(FORTIFY) $(HARDEN) \
          -fno-omit-frame-pointer $(WARNINGS) $(SANITIZE) -pthread $(CPPFLAGS) $(CFLAGS)
LINK    = $(CC) -pie -Wl,-z,relro,-z,now $(RUN_PATH) $(SANITIZE) -pthread $(LINKER) $(CFLAGS) $(LDFLAGS)

# The output of a command that runs once, and only if it is needed: NAME = $(call once,NAME,COMMAND)
once = $(eval $(1) := $$(shell $(2)))$($(1))
PACKAGE_FLAGS = $(call once,PACKAGE_FLAGS,pkg-config --cflags $(PACKAGES))
PACKAGE_LIBS  = $(call once,PACKAGE_LIBS,pkg-config --libs $(PACKAGES))
SCREEN_LIBS   = $(call once,SCREEN_LIBS,pkg-config --libs $(SCREEN))
UNIT_LIBS     = $(call once,UNIT_LIBS,pkg-config --libs $(UNIT))
LIBS          = $(PACKAGE_LIBS) -lm $(LDLIBS)
VERSION       = $(call once,VERSION,sed -n 's/.*HIVE_VERSION "\(.*\)"/\1/p' include/hive/version.h)

# "CC file" instead of the whole command, unless V=1: $(call show,CC,file)
show = $(if $(filter-out 0,$(V)),,@printf '  %-4s %s\n' $(1) $(2);)
PROGRESS = $(if $(filter-out 0,$(V)),,share/tools/with-progress)

# The modules. A folder's own flags say what it may see: hivetop and the launcher see include/ and hive/common/.
COMMON_SOURCES   := $(filter-out hive/common/systems/%,$(wildcard hive/common/*/*.c))
EMBED_SOURCES    := $(wildcard hive/node/embedded*.c)
SYSTEMS_SOURCES  := $(wildcard hive/common/systems/*.c hive/common/systems/*/*.c)
CORE_SOURCES     := $(filter-out hive/common/% $(EMBED_SOURCES),$(wildcard hive/*/*.c hive/*/*/*.c))
HIVETOP_SOURCES  := $(wildcard hivetop/*.c hivetop/*/*.c)
LAUNCHER_SOURCES := $(wildcard launcher/*.c launcher/*/*.c)
PROGRAM_SOURCES  := $(wildcard hive/*.c) $(COMMON_SOURCES) $(EMBED_SOURCES) $(SYSTEMS_SOURCES) $(CORE_SOURCES) \
                    $(HIVETOP_SOURCES) $(LAUNCHER_SOURCES)
UNIT_SOURCES     := $(wildcard tests/unit/*/*.c)
TESTLIB_SOURCES  := $(wildcard tests/lib/*.c)
BENCH_SOURCES    := $(wildcard tests/bench/*.c)
SIM_SOURCES      := $(wildcard tests/sim/*.c)
FUZZ_SOURCES     := $(wildcard tests/fuzz/*.c)

objects = $(patsubst %.c,$(OBJ)/%.o,$(1))

COMMON    := $(BUILD)/lib/common.a
COREHIVE  := $(BUILD)/lib/core.a
SYSTEMS   := $(BUILD)/lib/systems.a
TESTLIB   := $(BUILD)/lib/testlib.a
TOPLIB    := $(BUILD)/lib/hivetop.a
LAUNCHLIB := $(BUILD)/lib/launcher.a
SIMLIB    := $(BUILD)/lib/sim.a
SIM      := $(BUILD)/sim/simulator
SERVICES_SIM := $(BUILD)/sim/services
PANELS_SIM := $(BUILD)/sim/panels
PROGRAMS := $(BIN)/hive $(BIN)/hivetop $(BIN)/launcher
UNITS    := $(patsubst tests/unit/%.c,$(BUILD)/unit/%,$(UNIT_SOURCES))
CHECKER  := $(BUILD)/tests/check_history
FUZZERS  := $(patsubst tests/fuzz/%.c,$(BUILD)/fuzzers/%,$(FUZZ_SOURCES))
BENCHES  := $(patsubst tests/bench/%.c,$(BUILD)/bench/%,$(BENCH_SOURCES))

.DEFAULT_GOAL := all
.PHONY: all programs libraries units benches help run test test-all test-changed tested test-units test-debian test-platforms test-asan test-tsan check sim sim-services sim-panels stories mutants fuzz fuzzers bench lint format docs install \
        install-path install-target install-programs install-manual install-library static dist deb uninstall deps test-deps renew-packages clean
.DELETE_ON_ERROR:
.SECONDARY:

all: deps ## Install what the build needs (if missing) and build all that 'make install' copies
	@$(PROGRESS) $(MAKE) --no-print-directory programs libraries docs

programs: $(PROGRAMS) $(BUILD)/share/hive/lessons
units: $(UNITS) $(CHECKER)
benches: $(BENCHES)
fuzzers: $(FUZZERS)

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

run: all ## Build, launch 5 queens and 3 drones, and open hivetop on them
	@$(BIN)/launcher --queens 5 --drones 3 --top

# ---- compiling ----

$(OBJ)/hive/%.o: INCLUDES += -Ihive -include hive/common/base/c_locale.h
$(OBJ)/hivetop/%.o: INCLUDES += -Ihivetop
$(OBJ)/launcher/%.o: INCLUDES += -Ilauncher
$(OBJ)/tests/%.o: INCLUDES += -Ihive -Itests -I.
$(OBJ)/tests/sim/panels/%.o $(OBJ)/tests/unit/hivetop/%.o: INCLUDES += -Ihivetop
$(OBJ)/tests/fuzz/launcher_%.o $(OBJ)/tests/unit/launcher/%.o: INCLUDES += -Ilauncher
$(patsubst %,$(OBJ)/tests/fuzz/%_fuzz.o,message recording value_rows) $(OBJ)/tests/bench/%.o: INCLUDES += -Ihivetop
# More than a hundred unit programs are built to run for a moment each: their own code is not optimized, and
# linked with gold if it is there, which takes half as long.
$(OBJ)/tests/unit/%.o: override OPTIMIZE := -O0 -g1
$(OBJ)/tests/unit/%.o: FORTIFY :=
$(BUILD)/unit/%: LINKER = $(if $(SANITIZE),,$(GOLD))
GOLD = $(call once,GOLD,command -v ld.gold >/dev/null && echo -fuse-ld=gold)

# Only code whose speed matters gets -O2: the paths of reads and writes, the scheduler, what generates or relays
# traffic, and what hivetop does for each frame. The rest of the programs gets -Og, which compiles much faster.
HOT_SOURCES := $(patsubst %,hive/%/%,faults io queen raft replica scheduler state store) \
               $(patsubst %,hive/common/%/%,backup base client diagram history http httpd relay reports security story) \
               $(patsubst %,hive/api/%.c,answer entries forward health kv kv_prefix leases routes txn watch watch_feed) \
               $(patsubst %,hivetop/%/%,model recording source terminal views) hivetop/ui/keys.c \
               launcher/load/% launcher/relay/% launcher/check/traffic.c
$(call objects,$(filter-out $(HOT_SOURCES),$(PROGRAM_SOURCES))): LEVEL := -Og

# gcc reads banned.h.gch in place of banned.h, and so has the usual system headers without parsing them; clang ignores
# it. A precompiled header fits only the flags that it was made with. CI builds without it, to notice a missing #include.
PRECOMPILED := $(OBJ)/precompiled-O2/hive/banned.h.gch $(OBJ)/precompiled-Og/hive/banned.h.gch
ifeq ($(CI)$(VARIANT)$(CPPFLAGS)$(CFLAGS)$(origin OPTIMIZE),file)
$(call objects,$(PROGRAM_SOURCES)): FIRST_INCLUDES = -I$(OBJ)/precompiled$(LEVEL)
$(OBJ)/hive/common/httpd/tcp_info.o: FIRST_INCLUDES = # its <linux/tcp.h> conflicts with <uv.h>
$(call objects,$(PROGRAM_SOURCES)): include/hive/banned.h | $(PRECOMPILED)
endif
$(PRECOMPILED): INCLUDES := -Iinclude
$(PRECOMPILED): LEVEL = $*
$(PRECOMPILED): $(OBJ)/precompiled%/hive/banned.h.gch: hive/common/base/precompiled.h Makefile
	@mkdir -p $(@D)
	$(call show,CC,$<)$(COMPILE) -MD -MP -x c-header -o $@ $<

$(OBJ)/hive/api/openapi.o: share/task.schema.json
$(OBJ)/launcher/replicas/lab.o: $(wildcard share/lab/*)

# A make that is given flags compiles all that was not compiled with them. FLAGS_FILE holds the flags of the last such
# make, until an object is compiled without them. A make without flags keeps what is built, and so does an installation:
# sudo drops the user's flags, and dpkg-buildpackage sets its own.
FLAGS_FILE  := $(OBJ)/flags
GIVEN_FLAGS := $(if $(filter install%,$(MAKECMDGOALS)),,$(strip $(CPPFLAGS) $(CFLAGS) $(LDFLAGS) $(LDLIBS)))
SETTINGS    := Makefile $(if $(GIVEN_FLAGS),$(FLAGS_FILE))
PREPARE      = mkdir -p $(@D)$(if $(GIVEN_FLAGS),, && rm -f $(FLAGS_FILE))
ifneq ($(GIVEN_FLAGS),$(shell cat $(FLAGS_FILE) 2>/dev/null))
.PHONY: $(FLAGS_FILE)
endif
$(FLAGS_FILE):
	@mkdir -p $(@D)
	@printf '%s\n' '$(subst ','\'',$(GIVEN_FLAGS))' > $@

$(OBJ)/%.o: %.c $(SETTINGS)
	@$(PREPARE)
	$(call show,CC,$<)$(COMPILE) -MMD -MP -c -o $@ $<

$(COMMON): $(call objects,$(COMMON_SOURCES))
$(COREHIVE): $(call objects,$(CORE_SOURCES))
$(SYSTEMS): $(call objects,$(SYSTEMS_SOURCES))
$(TESTLIB): $(call objects,$(TESTLIB_SOURCES))
$(TOPLIB): $(call objects,$(filter-out %/main.c,$(HIVETOP_SOURCES)))
$(LAUNCHLIB): $(call objects,$(filter-out %/main.c,$(LAUNCHER_SOURCES)))
$(SIMLIB): $(call objects,tests/sim/random.c tests/sim/sim_disk.c)
$(COMMON) $(COREHIVE) $(SYSTEMS) $(TESTLIB) $(TOPLIB) $(LAUNCHLIB) $(SIMLIB):
	@mkdir -p $(@D)
	@rm -f $@
	$(call show,AR,$@)$(AR) rcs $@ $^

$(BIN)/hive: $(OBJ)/hive/main.o $(COREHIVE) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

# The library for programs that embed a queen: everything of hive but its command line, with only those names visible
# that the installed headers have, and those that 1.0.0 exported without a header.
HEADERS    := $(filter-out %/banned.h,$(wildcard include/hive/*.h))
UNDECLARED := hive_join_name_parse hive_join_token_begins hive_join_token_format hive_join_token_parse \
              hive_token_of_environment hive_token_read hive_token_take hive_utf8_character
EMBED      := $(BUILD)/embed/libhive
EMBED_ABI  := 0
EMBED_LIBS := $(EMBED).a $(EMBED).so.$(EMBED_ABI) $(BUILD)/embed/hive.pc
libraries: $(EMBED_LIBS)

$(EMBED).o: $(call objects,$(EMBED_SOURCES) $(filter-out hive/cli/% hive/common/httpd/http2%,$(CORE_SOURCES) $(COMMON_SOURCES)))
	@mkdir -p $(@D)
	@{ sed -zE 's,/\*([^*]|\*+[^*/])*\*+/,,g' $(HEADERS); echo $(UNDECLARED); } | grep -aow 'hive_\w*' > $(EMBED).symbols
	$(call show,LD,$@)$(LD) -r -o $@ $^ && objcopy --keep-global-symbols=$(EMBED).symbols $@

$(EMBED).a: $(EMBED).o
	@rm -f $@
	$(call show,AR,$@)$(AR) rcs $@ $^

$(EMBED).so.$(EMBED_ABI): $(EMBED).o
	$(call show,LD,$@)$(CC) -shared -Wl,-z,relro,-z,now,-soname,$(@F) $(RUN_PATH) $(SANITIZE) -pthread $(LDFLAGS) -o $@ $^ $(filter-out -lyaml -lzstd -lnghttp2,$(LIBS))

# With -rpath, programs find the library wherever it was installed, also without ldconfig.
$(BUILD)/embed/hive.pc: include/hive/version.h Makefile
	@mkdir -p $(@D)
	@printf '%s\n' 'prefix=' 'Name: hive' 'Description: A queen of a Hive cluster inside another program' \
	  'Version: $(VERSION)' 'Cflags: -I$${prefix}/include' \
	  'Libs: -L$${prefix}/lib -Wl,-rpath,$${prefix}/lib -lhive -lm' 'Libs.private: -pthread' 'Requires: libuv' \
	  'Requires.private: $(filter-out libuv libzstd libnghttp2 yaml-0.1,$(PACKAGES))' > $@

$(BIN)/hivetop: $(call objects,$(HIVETOP_SOURCES)) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(SCREEN_LIBS) $(LIBS)

$(BIN)/launcher: $(call objects,$(LAUNCHER_SOURCES)) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

# What the simulator runs of a queen. The rest (libuv, clocks, threads, sockets) has other definitions in
# tests/sim/. Calls of the wrapped functions go through tests/sim/observer.c or loop.c.
SIM_TESTED  := $(wildcard hive/raft/*.c hive/state/*.c hive/store/*.c hive/replica/*.c) hive/io/snapshots.c \
               $(foreach f,lag queen recover status trace trace_members trace_replication warnings watch,hive/queen/$(f).c)
SIM_WRAPPED := hive_clock_monotonic_ms hive_clock_boot_ms hive_clock_offset_ms hive_clock_monotonic_us hive_log_write \
               store_open store_free_bytes raft_step replica_create replica_snapshot_more \
               replica_snapshot_failed snapshots_have_room

# Programs are tested apart: each may call its files and functions as it likes.
$(BUILD)/unit/hivetop/%: $(OBJ)/tests/unit/hivetop/%.o $(TESTLIB) $(TOPLIB) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(UNIT_LIBS) $(SCREEN_LIBS) $(LIBS)

$(BUILD)/unit/launcher/%: $(OBJ)/tests/unit/launcher/%.o $(TESTLIB) $(LAUNCHLIB) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(UNIT_LIBS) $(LIBS)

$(BUILD)/unit/io/peers_test: LINKER = -Wl,--wrap=uv_getaddrinfo
$(BUILD)/unit/replica/snapshot_test: LINKER = -Wl,--wrap=raft_entry_at
$(BUILD)/unit/replica/replica_test: LINKER = -Wl,--wrap=fsm_entries_bytes
$(BUILD)/unit/%: $(OBJ)/tests/unit/%.o $(TESTLIB) $(COREHIVE) $(SIMLIB) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(UNIT_LIBS) $(LIBS)

ifneq ($(UNPACKED),)
$(PROGRAMS): | $(BUILD)/lib/hive-packages
$(BUILD)/lib/hive-packages:
	@mkdir -p $(@D)
	@ln -sfnr $(UNPACKED) $@
endif

$(BUILD)/share/hive/lessons: # where launcher finds them, as if it were installed
	@mkdir -p $(@D)
	@ln -sfnr share/lessons $@

# Launcher and hivetop with one more system: only the files that read the list of systems are compiled again.
MOCK_OBJECTS := $(addprefix $(OBJ)/mock/,tests/mock_system/system.o hive/common/systems/systems.o hive/common/client/cluster_file.o)
$(OBJ)/mock/%.o: %.c $(SETTINGS)
	@$(PREPARE)
	$(call show,CC,$<)$(COMPILE) -iquote tests/mock_system -MMD -MP -c -o $@ $<

$(BUILD)/mock/hivetop $(BUILD)/mock/launcher: $(BUILD)/mock/%: $(OBJ)/%/main.o $(MOCK_OBJECTS) $(BUILD)/lib/%.a $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(SCREEN_LIBS) $(LIBS)

$(CHECKER): $(OBJ)/tests/system/check_history.o $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

SERVICES_SIM_WRAPPED := hive_clock_monotonic_ms hive_random_below hive_log_write hive_seal \
                        hive_http_client_attach hive_http_client_start hive_http_client_destroy
$(SERVICES_SIM): $(call objects,$(wildcard tests/sim/services/*.c hive/scheduler/*.c hive/description/field*.c hive/state/*.c) \
                                tests/sim/events.c tests/sim/random.c) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) $(foreach f,$(SERVICES_SIM_WRAPPED),-Wl,--wrap=$(f)) -o $@ $^ $(LIBS)

# The simulator of panels has queens and hivetop in one program, so the names that both use are changed in hivetop.
$(PANELS_SIM): $(call objects,$(wildcard tests/sim/panels/*.c) $(filter-out %/main.c,$(SIM_SOURCES)) $(SIM_TESTED)) \
               $(BUILD)/sim/hivetop.a $(SYSTEMS) $(COMMON)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(SCREEN_LIBS) $(LIBS)

$(BUILD)/sim/hivetop.a: $(TOPLIB)
	@mkdir -p $(@D)
	@objcopy $(foreach f,raft_log_init raft_log_finish tasks_update,--redefine-sym $(f)=hivetop_$(f)) $< $@

$(SIM) $(PANELS_SIM): LINKER = $(foreach f,$(SIM_WRAPPED),-Wl,--wrap=$(f))
$(SIM): $(call objects,$(SIM_SOURCES) $(SIM_TESTED)) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

$(BUILD)/bench/hivetop_memory: $(OBJ)/tests/bench/hivetop_memory.o $(TOPLIB) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

$(BUILD)/bench/%: $(OBJ)/tests/bench/%.o $(COREHIVE) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

# libFuzzer has their main function. Other builds only link them, so that they stay in step with the code.
$(BUILD)/fuzzers/%: LINKER = $(if $(filter fuzz,$(VARIANT)),-fsanitize=fuzzer,-Xlinker --defsym=main=LLVMFuzzerTestOneInput)
$(BUILD)/fuzzers/%: $(OBJ)/tests/fuzz/%.o $(OBJ)/launcher/hosts/host_names.o $(OBJ)/launcher/replicas/protocol.o \
		$(OBJ)/launcher/replicas/hints.o $(OBJ)/launcher/check/values.o $(OBJ)/launcher/check/crashes.o \
		$(TOPLIB) $(COREHIVE) $(SYSTEMS) $(COMMON)
	@mkdir -p $(@D)
	$(call show,LD,$@)$(LINK) -o $@ $^ $(LIBS)

-include $(shell find $(OBJ) -name '*.d' 2>/dev/null)

# ---- testing ----

RUN_TESTS = $(WITH_PACKAGES) $(PYTHON) tests/run --build $(BUILD) $(ONLY:%=--only '%') $(TEST_JOBS:%=--jobs %) $(TEST_OPTIONS)

test: test-deps ## Install what the tests need (if missing), build, and run the quick tests, or all of ONLY="raft keys"
	@$(PROGRESS) $(MAKE) --no-print-directory tested
	@$(RUN_TESTS) $(if $(ONLY),,--quick)

test-all: test-deps ## Every test; those that need root or a missing optional program are skipped
	@$(MAKE) --no-print-directory check

BASE  ?= origin/main
TIMES ?= 20
test-changed: test-deps ## The tests that are new or changed since BASE=origin/main, TIMES=20 times under load
	@$(MAKE) --no-print-directory tested
	@$(RUN_TESTS) --changed '$(BASE)' --times $(TIMES)

tested: $(BUILD)/mock/hivetop $(BUILD)/mock/launcher programs libraries units docs $(SIM) $(SERVICES_SIM) $(PANELS_SIM)
	@:

check: tested fuzzers
	@$(RUN_TESTS)

test-units: test-deps ## Only the unit tests; with VARIANT=asan, under AddressSanitizer and UBSan
	@$(MAKE) --no-print-directory units
	@$(RUN_TESTS) --units

# Variables of the command line, such as ONLY or CFLAGS, also apply in the root.
SUITE ?= trixie
GOAL  ?= test
test-debian: ## As root: 'make test' in a bare Debian, SUITE=trixie [UNPRIVILEGED=1] [ONLY=…] [GOAL=run] [ROOTS=DIR]
	@share/tools/in-debian $(if $(ROOTS),--roots '$(ROOTS)') $(if $(UNPRIVILEGED),--unprivileged) $(SUITE) \
	  make $(GOAL) $(MAKEOVERRIDES)

test-platforms: test-deps ## As root: the main job and some tests on other platforms [ROWS="gvisor arm64"] [ROOTS=DIR]
	@$(MAKE) --no-print-directory programs
	@share/tools/test-platforms $(if $(ROOTS),--roots '$(ROOTS)') $(ROWS) $(if $(CFLAGS),'CFLAGS=$(CFLAGS)')

test-asan: test-deps ## The tests under AddressSanitizer and UndefinedBehaviorSanitizer
	@$(MAKE) --no-print-directory check VARIANT=asan

test-tsan: test-deps ## The tests under ThreadSanitizer
	@$(MAKE) --no-print-directory check VARIANT=tsan

RUNS ?= 1000
sim: $(SIM) ## Simulate whole clusters: RUNS=10000 runs, or one with its trace: SEED=42 [SIM_OPTIONS=…]
	@$(SIM) $(if $(SEED),--seed $(SEED) --trace -,--runs $(RUNS)) $(SIM_OPTIONS)

sim-services: $(SERVICES_SIM) ## Simulate services under updates and faults: RUNS=10000, or SEED=42 [SCENARIO=silent-end]
	@$(SERVICES_SIM) $(if $(SEED),--seed $(SEED),--runs $(RUNS)) $(SCENARIO:%=--scenario %)

sim-panels: $(PANELS_SIM) ## Compare what hivetop shows with what simulated queens did: RUNS=1000, or SEED=42
	@$(PANELS_SIM) $(if $(SEED),--seed $(SEED),--runs $(RUNS))

COUNT ?= 100
stories: test-deps ## Play COUNT=100 random stories of a user with a database [SEED=1] [RELEASE=1.4.0] [TEST_JOBS=4]
	@$(MAKE) --no-print-directory programs
	@$(WITH_PACKAGES) $(PYTHON) tests/stories/run --programs $(BIN) --count $(COUNT) $(SEED:%=--seed %) $(RELEASE:%=--release %) \
	  $(TEST_JOBS:%=--jobs %) $(STORY_OPTIONS)

mutants: test-deps ## Seed a bug at a time into the core, and show which test finds it
	@$(WITH_PACKAGES) $(PYTHON) tests/mutants/run

FUZZ_SECONDS ?= 60
fuzz: deps ## Fuzz the parsers, each for FUZZ_SECONDS=60 (needs clang with libFuzzer)
	@$(MAKE) --no-print-directory fuzzers VARIANT=fuzz CC=clang
	@PYTHONPATH=tests/lib python3 -B tests/fuzz/seeds.py build/fuzz/corpus
	@cd build/fuzz && for name in $(notdir $(FUZZERS)); do mkdir -p corpus/$$name && \
	  fuzzers/$$name -max_len=4096 -max_total_time=$(FUZZ_SECONDS) -verbosity=0 -print_final_stats=1 corpus/$$name || exit; done

bench: test-deps ## Writes per second and latency, beside etcd's where it is installed
	@$(MAKE) --no-print-directory programs benches
	@$(WITH_PACKAGES) $(PYTHON) tests/bench/run --build $(BUILD)

lint: ## Layout and static checks of the files added after 1.0.0
	@share/tools/lint

format: ## Lay the code out (clang-format)
	@git ls-files '*.c' '*.h' | xargs clang-format -i

# ---- documents made from the programs' own tables ----

DOCS := $(foreach p,hive hivetop launcher,$(BUILD)/share/man/man1/$(p).1 \
        $(BUILD)/share/bash-completion/completions/$(p) $(BUILD)/share/zsh/site-functions/_$(p) \
        $(BUILD)/share/fish/vendor_completions.d/$(p).fish) $(BUILD)/share/hive/openapi.json
docs: $(DOCS)

generate = @mkdir -p $(@D) && $< $(1) > $@
$(BUILD)/share/man/man1/%.1: $(BIN)/%
	$(call generate,--generate-man)
$(BUILD)/share/bash-completion/completions/%: $(BIN)/%
	$(call generate,--generate-completion=bash)
$(BUILD)/share/zsh/site-functions/_%: $(BIN)/%
	$(call generate,--generate-completion=zsh)
$(BUILD)/share/fish/vendor_completions.d/%.fish: $(BIN)/%
	$(call generate,--generate-completion=fish)
$(BUILD)/share/hive/openapi.json: $(BIN)/hive
	$(call generate,--generate-openapi)

install: install-target ## Install all of it under PREFIX (default /usr/local; DESTDIR is honoured)
	@$(if $(wildcard $(BIN)/hive),true,$(MAKE) --no-print-directory all)
	@$(MAKE) --no-print-directory install-programs install-library

# These commands create missing folders so that all users can read them, and leave the modes of existing folders alone.
# 'install -d' would change those modes, and the 'install -D' of uutils applies the user's umask.
INSTALL_FOLDERS := umask 022 && mkdir -p
INSTALL_DATA    := umask 022 && install -D -m 644

# The commands below take every word for a file.
install-path:
	@$(if $(word 2,$(DESTDIR)$(PREFIX)x),$(error PREFIX and DESTDIR cannot contain blanks),true)

install-target: install-path
	@($(INSTALL_FOLDERS) $(DESTDIR)$(PREFIX)/bin) 2>/dev/null && test -w $(DESTDIR)$(PREFIX)/bin || { echo "You may not write to $(DESTDIR)$(PREFIX):" \
	  "run 'sudo make install', or 'make install PREFIX=\$$HOME/.local'" >&2; exit 1; }

# The documents, and the files that they link to. Messages and links need the paths that these have in the sources.
MANUALS := README.md SECURITY.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md LICENSE share/lessons/README \
           $(wildcard docs/*.md docs/*/*.md docs/*.svg share/*.schema.json) \
           $(wildcard share/examples/*.* share/examples/*/*.* share/kubernetes/* share/systemd/*)

# Earlier versions installed the pages of docs/internals one folder higher.
install-manual: install-target
	@rm -f $(patsubst docs/internals/%,$(DESTDIR)$(PREFIX)/share/doc/hive/docs/%,$(wildcard docs/internals/*.md))
	@$(foreach folder,$(sort $(dir $(MANUALS))),$(INSTALL_DATA) -t $(DESTDIR)$(PREFIX)/share/doc/hive/$(folder) \
	  $(foreach file,$(MANUALS),$(if $(filter $(folder),$(dir $(file))),$(file))) &&) true

install-programs: install-manual programs docs
	install -m 755 $(PROGRAMS) $(DESTDIR)$(PREFIX)/bin
	$(if $(UNPACKED),share/packaging/install-unpacked $(DESTDIR)$(PREFIX) $(PROGRAMS),@rm -rf $(DESTDIR)$(PREFIX)/lib/hive-packages)
	@for file in $(DOCS:$(BUILD)/%=%); do $(INSTALL_DATA) $(BUILD)/$$file $(DESTDIR)$(PREFIX)/$$file || exit 1; done
	@$(INSTALL_FOLDERS) $(DESTDIR)$(PREFIX)/share/hive/lessons
	install -m 644 share/lessons/* $(DESTDIR)$(PREFIX)/share/hive/lessons
	install -m 644 share/*.schema.json $(DESTDIR)$(PREFIX)/share/hive
	@$(INSTALL_FOLDERS) $(DESTDIR)$(PREFIX)/share/hive/prometheus
	install -m 644 share/prometheus/* $(DESTDIR)$(PREFIX)/share/hive/prometheus

install-library: install-target libraries
	@$(INSTALL_FOLDERS) $(DESTDIR)$(PREFIX)/lib/pkgconfig $(DESTDIR)$(PREFIX)/include/hive
	install -m 644 $(EMBED).a $(EMBED).so.$(EMBED_ABI) $(DESTDIR)$(PREFIX)/lib
	@ln -sf libhive.so.$(EMBED_ABI) $(DESTDIR)$(PREFIX)/lib/libhive.so
	@sed 's|^prefix=.*|prefix=$(PREFIX)|' $(BUILD)/embed/hive.pc > $(DESTDIR)$(PREFIX)/lib/pkgconfig/hive.pc
	@chmod 644 $(DESTDIR)$(PREFIX)/lib/pkgconfig/hive.pc
	@install -m 644 $(HEADERS) $(DESTDIR)$(PREFIX)/include/hive
	$(if $(UNPACKED),share/packaging/install-unpacked $(DESTDIR)$(PREFIX) --headers)

static: all ## Pack the programs with all their libraries, for machines that lack these: build/static/hive.tar.gz
	@CC="$(CC)" share/packaging/static/pack $(BUILD)

dist: ## Pack the sources of the last commit: build/hive-VERSION.tar.gz
	@mkdir -p $(BUILD)
	git archive --prefix=hive-$(VERSION)/ -o $(BUILD)/hive-$(VERSION).tar.gz HEAD

deb: all ## Make a package for Debian and Ubuntu: build/deb/hive_VERSION_ARCHITECTURE.deb
	@share/tools/install-dependencies debian
	@rm -rf $(BUILD)/deb
	@mkdir -p $(BUILD)/deb/hive
	@cp -r share/packaging/debian $(BUILD)/deb/hive/debian
	@cp LICENSE $(BUILD)/deb/hive/debian/copyright
	@cp share/systemd/hive.conf $(BUILD)/deb/hive
	@for node in queen drone; do cp share/systemd/hive-$$node.service $(BUILD)/deb/hive/debian/hive.hive-$$node.service; done
	@printf '%s\n' 'hive ($(VERSION)) unstable; urgency=medium' '' '  * See CHANGELOG.md.' '' \
	  " -- $$(sed -n 's/^Maintainer: //p' share/packaging/debian/control)  $$(date -R)" > $(BUILD)/deb/hive/debian/changelog
	cd $(BUILD)/deb/hive && SOURCES="$(CURDIR)" dpkg-buildpackage --build=binary --no-sign --no-check-builddeps

uninstall: install-path ## Remove what install put there
	@for p in hive hivetop launcher; do rm -f $(DESTDIR)$(PREFIX)/bin/$$p $(DESTDIR)$(PREFIX)/share/man/man1/$$p.1 \
	  $(DESTDIR)$(PREFIX)/share/bash-completion/completions/$$p $(DESTDIR)$(PREFIX)/share/zsh/site-functions/_$$p \
	  $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/$$p.fish; done
	@rm -f $(addprefix $(DESTDIR)$(PREFIX)/share/hive/,openapi.json task.schema.json application.schema.json \
	  $(patsubst share/%,%,$(wildcard share/lessons/* share/prometheus/*))) \
	  $(addprefix $(DESTDIR)$(PREFIX)/,$(wildcard include/hive/*.h))
	@rm -f $(addprefix $(DESTDIR)$(PREFIX)/share/doc/hive/,$(MANUALS))
	@find $(DESTDIR)$(PREFIX)/share/doc/hive -type d -empty -delete 2>/dev/null || true
	@# In ~/.local, people keep lessons of their own there.
	@rmdir $(addprefix $(DESTDIR)$(PREFIX)/,share/hive/lessons share/hive/prometheus share/hive include/hive) 2>/dev/null || true
	@rm -f $(DESTDIR)$(PREFIX)/lib/libhive.* $(DESTDIR)$(PREFIX)/lib/pkgconfig/hive.pc
	@rm -rf $(DESTDIR)$(PREFIX)/lib/hive-packages

deps test-deps:
	@share/tools/check-platform system
	@share/tools/install-dependencies build$(if $(filter test-deps,$@), test)
	@$(WITH_PACKAGES) share/tools/check-platform libraries

renew-packages: ## Fetch the newest versions of the packages that were unpacked for a user without root
	@share/tools/renew-packages

clean: ## Remove everything that was built
	rm -rf build
