# Only this subdirectory and the client of S3 see the headers of libxml2.
XML_CFLAGS := $(patsubst -I%,-isystem %,$(shell pkg-config --cflags-only-I libxml-2.0 2>/dev/null))
PKG_LIBS   += $(shell pkg-config --libs libxml-2.0 2>/dev/null)
$(OUT)/lib/sql/xml/%.o $(OUT)/units/lib-sql-xml-%.o $(OUT)/lib/objstore/%.o $(OUT)/units/lib-objstore-%.o: CFLAGS_ALL += $(XML_CFLAGS)
