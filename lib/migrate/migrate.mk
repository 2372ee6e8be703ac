# The queries of steps.sql, as a C array.
GEN_SRC += $(OUT)/gen/lib/migrate/steps_sql.c

$(OUT)/gen/lib/migrate/steps_sql.c: lib/migrate/steps.sql
	@mkdir -p $(@D)
	@perl -0777 -ne 'print "const char migrate_steps_sql[] = {", join(",", unpack("c*")), ",0};\n"' $< > $@.tmp && mv $@.tmp $@
