// Prints the events of the publication "bank" as JSON lines, and reconnects until it is killed. Usage: follow.js PORT SLOT
import { setTimeout } from 'node:timers/promises';
import { LogicalReplicationService, PgoutputPlugin } from 'pg-logical-replication';

const [port, slot] = process.argv.slice(2);
const service = new LogicalReplicationService({ host: '127.0.0.1', port, user: 'postgres', database: 'postgres' });

service.on('error', (e) => console.error(e.message));
service.on('data', (lsn, m) => {
  if (m.tag !== 'relation')
    console.log(JSON.stringify({ op: m.tag, lsn: m.commitLsn, at: lsn, xid: m.xid, table: m.relation?.name, new: m.new }));
});
for (;; await setTimeout(200))
  await service.subscribe(new PgoutputPlugin({ protoVersion: 1, publicationNames: ['bank'] }), slot).catch((e) => console.error(e.message));
