# The queries of steps.sql and checks.sql, as a C array.
GEN_SRC += $(OUT)/gen/lib/migrate/steps_sql.c

$(OUT)/gen/lib/migrate/steps_sql.c: lib/migrate/steps.sql lib/migrate/checks.sql
	@mkdir -p $(@D)
	@perl -0777 -e 'print "const char migrate_steps_sql[] = {", join(",", unpack("c*", join("\n", <>))), ",0};\n"' $^ > $@.tmp && mv $@.tmp $@
