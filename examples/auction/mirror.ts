// Copies the auction into SQLite, and continues where the database ends. Usage: mirror.ts CLIENT_JSON KEY DATABASE
import { DatabaseSync } from "node:sqlite";
import { connect } from "destiny";
import { type AuctionEvent, eventsOf } from "./events.ts";

const [, , cluster = "cluster", key = "mirror.key", file = "mirror.db"] = process.argv;
const sql = new DatabaseSync(file, { allowUnknownNamedParameters: true });
sql.exec(`
  PRAGMA busy_timeout = 5000;
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS lots (
    lot INTEGER PRIMARY KEY, item TEXT, seller TEXT, phase TEXT, winner TEXT, price INTEGER, forfeited INTEGER
  );
  CREATE TABLE IF NOT EXISTS bids (
    lot INTEGER, bidder TEXT, seal TEXT, escrow INTEGER, amount INTEGER, PRIMARY KEY (lot, bidder)
  );
  CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, cursor TEXT, events INTEGER);
  INSERT OR IGNORE INTO progress VALUES (1, NULL, 0);
`);

const statements = {
  opened: sql.prepare("INSERT INTO lots (lot, item, seller, phase) VALUES (:lot, :item, :seller, 'bidding')"),
  bid: sql.prepare("INSERT INTO bids VALUES (:lot, :bidder, :seal, :escrow, NULL)"),
  closed: sql.prepare("UPDATE lots SET phase = 'revealing' WHERE lot = :lot"),
  revealed: sql.prepare("UPDATE bids SET amount = :amount WHERE lot = :lot AND bidder = :bidder"),
  settled: sql.prepare(
    "UPDATE lots SET phase = 'settled', winner = :winner, price = :price, forfeited = :forfeited WHERE lot = :lot",
  ),
};
const advance = sql.prepare("UPDATE progress SET cursor = :cursor, events = events + 1");

// One transaction stores the event and its cursor, so a crash neither loses an event nor repeats one.
function store({ type, data, cursor }: AuctionEvent): void {
  sql.exec("BEGIN");
  statements[type].run(data);
  advance.run({ cursor });
  sql.exec("COMMIT");
}

const { cursor } = sql.prepare("SELECT cursor FROM progress").get() as { cursor: string | null };
for await (const event of eventsOf(await connect(cluster, { key }), cursor)) store(event);
