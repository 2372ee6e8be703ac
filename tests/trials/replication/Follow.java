// Prints the LSN and the bytes of each pgoutput message of the publication "bank", and reconnects until it is killed.
// It gives no start position, so the server repeats what was not acknowledged. Usage: Follow.java PORT SLOT
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.HexFormat;
import org.postgresql.PGConnection;

public class Follow {
    public static void main(String[] args) throws InterruptedException {
        String url = "jdbc:postgresql://127.0.0.1:" + args[0]
            + "/postgres?user=postgres&sslmode=disable&replication=database&preferQueryMode=simple&assumeMinServerVersion=9.4";
        for (;; Thread.sleep(200)) {
            try (var connection = DriverManager.getConnection(url)) {
                var stream = connection.unwrap(PGConnection.class).getReplicationAPI().replicationStream().logical()
                    .withSlotName(args[1]).withSlotOption("proto_version", 1).withSlotOption("publication_names", "bank").start();
                for (var buffer = stream.read(); buffer != null; buffer = stream.read()) {
                    byte[] message = new byte[buffer.remaining()];
                    buffer.get(message);
                    System.out.println(stream.getLastReceiveLSN().asString() + " " + HexFormat.of().formatHex(message));
                    if (message[0] == 'C')
                        stream.setFlushedLSN(stream.getLastReceiveLSN());
                }
            } catch (SQLException e) {
                System.err.println(e.getMessage());
            }
        }
    }
}
