// Twenty instances of an application run knex's migrations at once. usage: node migrate.js URL...
import assert from 'node:assert/strict';
import knex from 'knex';

const INSTANCES = 20;
const urls = process.argv.slice(2);

const migrations = {
  '1-people': (db) => db.schema.createTable('people', (t) => { t.increments(); t.text('name').unique(); }),
  '2-pets': (db) => db.schema.createTable('pets', (t) => { t.increments(); t.integer('owner').references('people.id').index(); }),
  '3-age': (db) => db.schema.alterTable('people', (t) => t.integer('age').notNullable().defaultTo(0)),
  '4-seed': (db) => db('people').insert({ name: 'first' }),
};
const migrationSource = {
  getMigrations: async () => Object.keys(migrations),
  getMigrationName: (name) => name,
  getMigration: async (name) => ({ up: migrations[name], down() {} }),
};

const instances = Array.from({ length: INSTANCES }, (_, i) => knex({ client: 'pg', connection: urls[i % urls.length] }));
// knex makes its own tables and their one lock row without a lock. Instances that do so at once fail on PostgreSQL too.
await instances[0].migrate.currentVersion({ migrationSource });
await Promise.all(instances.map((db) => db.migrate.latest({ migrationSource })));
for (const db of instances) {
  assert.deepEqual(await db('knex_migrations').orderBy('id').pluck('name'), Object.keys(migrations));
  assert.deepEqual(await db('people').select('name', 'age'), [{ name: 'first', age: 0 }]);
  await db.destroy();
}
