# The console's files, as a C array. Those of uPlot replace their empty stand-ins, if scripts/fetch-uplot has brought them.
CONSOLE_FILES := $(sort $(wildcard lib/console/web/*)) $(sort $(wildcard lib/console/uplot/uplot*)) docs/openapi.yaml
GEN_SRC += $(OUT)/gen/lib/console/embedded.c

# A folder changes when a file leaves it.
$(OUT)/gen/lib/console/embedded.c: $(CONSOLE_FILES) lib/console/embed-files lib/console lib/console/web
	@mkdir -p $(@D)
	@perl lib/console/embed-files $(CONSOLE_FILES) > $@.tmp && mv $@.tmp $@
