# The queries of the SQL files here, as a C array.
GEN_SRC += $(OUT)/gen/lib/migrate/steps_sql.c

$(OUT)/gen/lib/migrate/steps_sql.c: $(sort $(wildcard lib/migrate/*.sql))
	@mkdir -p $(@D)
	@perl -0777 -e 'print "const char migrate_steps_sql[] = {", join(",", unpack("c*", join("\n", <>))), ",0};\n"' $^ > $@.tmp && mv $@.tmp $@
