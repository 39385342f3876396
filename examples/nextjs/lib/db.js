// The shop's own database. cartd never reads it.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

const schema = `
  CREATE TABLE IF NOT EXISTS products (sku TEXT PRIMARY KEY, title TEXT, description TEXT, price INTEGER, stock INTEGER);
  CREATE TABLE IF NOT EXISTS customers (id TEXT PRIMARY KEY, name TEXT UNIQUE COLLATE NOCASE);
  CREATE TABLE IF NOT EXISTS sessions (id TEXT PRIMARY KEY, customer_id TEXT REFERENCES customers);
  CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY, checkout_id TEXT UNIQUE, checkout TEXT);
  CREATE TABLE IF NOT EXISTS reminders (event_id TEXT PRIMARY KEY);

  INSERT OR IGNORE INTO products (sku, title, description, price, stock) VALUES
    ('MUG', 'Stoneware mug', 'Glazed by hand, 350 ml', 1400, 500),
    ('TEAPOT', 'Round teapot', 'Four cups, with a steel strainer', 3900, 500),
    ('SENCHA', 'Sencha tin', 'Spring harvest, 100 g', 1250, 500),
    ('KETTLE', 'Copper kettle', 'From a small workshop, 1.2 l', 8900, 2),
    ('BOWL', 'Matcha bowl', 'Wide enough for a whisk', 2400, 500),
    ('HONEY', 'Heather honey', 'From the moor, 250 g', 750, 500);
`;

/** @type {DatabaseSync | undefined} */
let database;

/** Returns the database, which it creates on first use. */
export function db() {
  if (database) return database;
  const directory = process.env.SHOP_DATA ?? '.data';
  mkdirSync(directory, { recursive: true });
  const opened = new DatabaseSync(join(directory, 'shop.db'), { timeout: 2000 });
  opened.exec(schema);
  // `booked` counts the units of saved orders. It is added separately, because an existing database may not have it.
  const hasBooked = opened.prepare("SELECT 1 FROM pragma_table_info('products') WHERE name = 'booked'").get();
  if (!hasBooked) opened.exec('ALTER TABLE products ADD COLUMN booked INTEGER NOT NULL DEFAULT 0');
  return (database = opened);
}
