# What is made from the table of operations.

docs: admin-reference
admin-reference: $(OUT)/bin/linera-admin
	@scripts/admin-reference $<
.PHONY: admin-reference

# For tests/programs/operations.bats: both programs, with one more entry in the table. tests/unit/control/added shadows operations.def, and the files
# that expand the table are compiled again.
ADDED_DIR  := tests/unit/control/added
ADDED_BIN  := $(OUT)/$(ADDED_DIR)/linera-node $(OUT)/$(ADDED_DIR)/linera-admin
objects_of  = $(patsubst %.c,$(OUT)/%.o,$(filter-out $(2),$(wildcard src/$(1)/*.c))) $(2)

$(OUT)/$(ADDED_DIR)/linera-node: $(call objects_of,linera-node,lib/control/call.c $(ADDED_DIR)/greet.c)
$(OUT)/$(ADDED_DIR)/linera-admin: $(call objects_of,linera-admin,src/linera-admin/main.c)
$(ADDED_BIN): lib/control/operation.c $(ADDED_DIR)/control/operations.def $(OUT)/liblinera.a
	@mkdir -p $(@D)
	@echo "  LD  $@"
	@$(CC) -I$(ADDED_DIR) $(CFLAGS_ALL) $(LDFLAGS_ALL) -Wl,-z,muldefs -o $@ $(filter %.c %.o,$^) $(OUT)/liblinera.a $(PKG_LIBS)

tests: $(ADDED_BIN)
