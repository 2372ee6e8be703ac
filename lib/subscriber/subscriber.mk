# The queries of source_catalog/, as C arrays.
GEN_SRC += $(patsubst %.sql,$(OUT)/gen/%_sql.c,$(wildcard lib/subscriber/source_catalog/*.sql))

$(OUT)/gen/lib/subscriber/source_catalog/%_sql.c: lib/subscriber/source_catalog/%.sql
	@mkdir -p $(@D)
	@perl -0777 -e 'print "const char source_$*_sql[] = {", join(",", unpack("c*", <>)), ",0};\n"' $< > $@.tmp && mv $@.tmp $@
