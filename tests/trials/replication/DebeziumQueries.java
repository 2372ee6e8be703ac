// Sends the kinds of query and command that Debezium's connector sends, and prints those that fail. This is not Debezium.
// Usage: DebeziumQueries.java HOST:PORT
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import org.postgresql.PGConnection;
import org.postgresql.replication.LogSequenceNumber;

public class DebeziumQueries {
    static int sent, failed;

    // Returns the first row, or null.
    static String[] send(Connection connection, String sql) {
        sent++;
        try (var statement = connection.createStatement()) {
            if (!statement.execute(sql) || !statement.getResultSet().next())
                return null;
            var row = new String[statement.getResultSet().getMetaData().getColumnCount()];
            for (int i = 0; i < row.length; i++)
                row[i] = statement.getResultSet().getString(i + 1);
            return row;
        } catch (SQLException e) {
            fail(sql, e.getMessage());
            return null;
        }
    }

    static void fail(String what, String why) {
        failed++;
        System.out.println("failed: " + what + ": " + why);
    }

    static void expect(Connection connection, String sql, String pattern) {
        String[] row = send(connection, sql);
        if (row == null || row[0] == null || !row[0].matches(pattern))
            fail(sql, "expected " + pattern);
    }

    static void inspect(Connection c) {
        expect(c, "SHOW wal_level", "logical");
        expect(c, "SELECT version(), current_user, current_database()", "PostgreSQL 15.*");
        send(c, "SELECT oid, rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication FROM pg_roles"
            + " WHERE pg_has_role('postgres', oid, 'member')");
        send(c, "SELECT t.oid, t.typname, t.typelem, t.typbasetype, t.typtypmod, t.typcategory, e.values FROM pg_catalog.pg_type t"
            + " JOIN pg_catalog.pg_namespace n ON t.typnamespace = n.oid LEFT JOIN (SELECT enumtypid AS id, array_agg(enumlabel) AS values"
            + " FROM pg_catalog.pg_enum GROUP BY id) e ON t.oid = e.id WHERE n.nspname != 'pg_toast'");
        expect(c, "SELECT relreplident FROM pg_catalog.pg_class WHERE relname = 'captured'", "d");
        expect(c, "SELECT puballtables FROM pg_publication WHERE pubname = 'dbz'", "f");
        expect(c, "SELECT tablename, schemaname FROM pg_publication_tables WHERE pubname = 'dbz'", "captured");
        expect(c, "SELECT CASE pg_is_in_recovery() WHEN 't' THEN pg_last_wal_receive_lsn() ELSE pg_current_wal_lsn() END", "\\w+/\\w+");
        expect(c, "SELECT (CASE pg_is_in_recovery() WHEN 't' THEN '0'::xid8 ELSE pg_current_xact_id() END)::text", "\\d+");
        for (String column : new String[] {"active", "confirmed_flush_lsn", "restart_lsn", "catalog_xmin"})
            expect(c, "SELECT " + column + " FROM pg_replication_slots WHERE slot_name = 'dbz' AND database = 'postgres' AND plugin = 'pgoutput'", ".+");
    }

    public static void main(String[] args) throws SQLException {
        String url = "jdbc:postgresql://" + args[0] + "/postgres?user=postgres";
        try (var c = DriverManager.getConnection(url);
             var replication = DriverManager.getConnection(url + "&replication=database&preferQueryMode=simple&assumeMinServerVersion=9.4")) {
            send(c, "CREATE TABLE captured (k int PRIMARY KEY)");
            send(c, "INSERT INTO captured VALUES (1)");
            send(replication, "CREATE PUBLICATION dbz FOR TABLE \"public\".\"captured\";");
            send(replication, "ALTER PUBLICATION dbz SET TABLE \"public\".\"captured\";");
            String[] slot = send(replication, "CREATE_REPLICATION_SLOT \"dbz\"  LOGICAL pgoutput ");
            send(c, "INSERT INTO captured VALUES (2)");
            inspect(c);

            c.setAutoCommit(false);
            send(c, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '" + slot[2] + "';");
            expect(c, "SELECT pg_current_xact_id()", "\\d+");
            expect(c, "SELECT count(*) FROM captured", "1");
            c.setAutoCommit(true);

            expect(replication, "IDENTIFY_SYSTEM", "\\d+");
            send(replication, "SELECT pg_replication_slot_advance('dbz', '" + slot[1] + "')");
            try (var stream = replication.unwrap(PGConnection.class).getReplicationAPI().replicationStream().logical()
                     .withSlotName("\"dbz\"").withStartPosition(LogSequenceNumber.valueOf(slot[1])).withSlotOption("proto_version", 1)
                     .withSlotOption("publication_names", "dbz").withSlotOption("messages", true).start()) {
                for (char type : "BRIC".toCharArray())
                    if (stream.read().get() != type)
                        fail("START_REPLICATION", "expected the message " + type);
            }
            send(c, "SELECT pg_drop_replication_slot('dbz')");
        }
        System.out.println("queries like Debezium's: " + sent + " sent, " + failed + " failed; Debezium itself was not run");
        System.exit(failed == 0 ? 0 : 1);
    }
}
