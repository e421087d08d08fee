// One lot from its opening to its audit. Every step checks its own result.
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { type Connection, connect, DestinyError } from "destiny";
import { BALANCE, CLIENT_JSON } from "./cluster.ts";
import { type AuctionEvent, describe, eventsOf } from "./events.ts";
import { audit, mirrored, startFollower, startMirror, until, verify } from "./observers.ts";
import type { Programs } from "./programs.ts";
import { newSecret, sealOf } from "./seal.ts";
import { auction } from "./service.ts";

type Members = Record<"alder" | "birch" | "cedar" | "dogwood", Connection>;

export async function tellStory(
  programs: Programs,
  replicas: ChildProcess[],
  seconds: number,
): Promise<void> {
  const follower = startFollower(programs);
  const mirror = startMirror(programs);
  const members = await connectMembers(programs.folder);
  const events = new Narrator(members.alder, seconds);
  await until("the mirror starts", () => mirrored(programs)?.events === 0);

  const { lot, secrets } = await openAndBid(members, seconds);
  await events.waitFor("bid", 3);
  await until("the mirror has the bids", () => (mirrored(programs)?.events ?? 0) >= 4);
  await programs.stop(mirror, "SIGKILL");
  const before = mirrored(programs)?.events ?? 0;
  await Promise.all(replicas.slice(0, 1).map((replica) => programs.stop(replica, "SIGKILL")));
  console.log("The mirror is killed, and so is Alder's replica, which orders the commands.");
  // These calls move each client to a replica that works, before the time to reveal begins.
  await Promise.all(Object.values(members).map((db) => auction(db).members()));

  await events.waitFor("closed");
  const late = { lot, seal: sealOf(members.birch.id, newSecret(lot, 500)), escrow: 500 };
  const [, won, refusal, copied] = await Promise.all([
    auction(members.birch).reveal(secrets.birch),
    auction(members.cedar).reveal(secrets.cedar).withReceipt(),
    auction(members.birch).bid(late).withReceipt(),
    refusalOf(auction(members.dogwood).reveal(secrets.cedar)),
  ]);
  assert.equal(copied, "amount and salt do not fit your seal");
  await events.waitFor("revealed", 2);
  console.log(`Dogwood has copied Cedar's seal, and repeats Cedar's reveal: ${copied}.`);
  await verify(programs, won, refusal);

  await events.waitFor("settled");
  await checkBalances(members.alder);
  startMirror(programs);
  const cursor = events.all.at(-1)?.cursor;
  await until("the mirror catches up", () => mirrored(programs)?.cursor === cursor);
  assert.deepEqual(mirrored(programs), { cursor, events: events.all.length, ...MIRRORED });
  console.log(`The mirror starts again, and adds the ${events.all.length - before} events that it missed.`);
  await Promise.all(Object.values(members).map((db) => db.close()));
  await audit(programs, follower);
}

const MIRRORED = {
  lots: [["20 t of copper", "settled", "Cedar", 420, 450]],
  bids: [
    ["Birch", 500, 300],
    ["Cedar", 450, 420],
    ["Dogwood", 450, null],
  ],
};

async function connectMembers(folder: string): Promise<Members> {
  const cluster = join(folder, CLIENT_JSON);
  const as = async (name: string) => {
    const db = await connect(cluster, { key: join(folder, `${name}.key`) });
    await auction(db).members();
    return db;
  };
  const [alder, birch, cedar, dogwood] = await Promise.all([
    as("Alder"),
    as("Birch"),
    as("Cedar"),
    as("Dogwood"),
  ]);
  const asStranger = async () => {
    const db = await connect(cluster, { key: crypto.getRandomValues(new Uint8Array(32)) });
    await auction(db)
      .members()
      .finally(() => db.close());
  };
  await assert.rejects(asStranger, { code: "NOT_ADMITTED" });
  console.log("A stranger's key is not admitted.");
  return { alder, birch, cedar, dogwood };
}

async function openAndBid({ alder, birch, cedar, dogwood }: Members, seconds: number) {
  const lot = await auction(alder).open({ item: "20 t of copper", seconds });
  const secrets = { birch: newSecret(lot, 300), cedar: newSecret(lot, 420) };
  const cedarsSeal = sealOf(cedar.id, secrets.cedar);
  await Promise.all([
    auction(birch).bid({ lot, seal: sealOf(birch.id, secrets.birch), escrow: 500 }),
    auction(cedar).bid({ lot, seal: cedarsSeal, escrow: 450 }),
    auction(dogwood).bid({ lot, seal: cedarsSeal, escrow: 450 }),
  ]);
  return { lot, secrets };
}

async function checkBalances(db: Connection): Promise<void> {
  const members = await auction(db).members();
  const gains = members.map(({ balance }) => balance - BALANCE);
  assert.deepEqual(gains, [420 + 450, 0, -420, -450]);
  const total = members.reduce((sum, { balance }) => sum + balance, 0);
  console.log(
    `${members.map(({ name, balance }) => `${name} has ${balance}`).join(", ")}: together ${total}.`,
  );
}

async function refusalOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return "not refused";
  } catch (error) {
    if (error instanceof DestinyError && error.code === "SERVICE_FAILED") return error.message;
    throw error;
  }
}

/** Prints the events as they come. */
class Narrator {
  readonly all: AuctionEvent[] = [];
  readonly #reading: Promise<void>;
  readonly #phaseSeconds: number;

  constructor(db: Connection, phaseSeconds: number) {
    this.#phaseSeconds = phaseSeconds;
    this.#reading = this.#read(db);
    this.#reading.catch(() => {}); // `waitFor` reports the failure.
  }

  async waitFor(type: AuctionEvent["type"], count = 1): Promise<void> {
    const hasCome = () => this.all.filter((event) => event.type === type).length >= count;
    await Promise.race([this.#reading, until(`the event "${type}" comes`, hasCome, this.#phaseSeconds + 60)]);
  }

  async #read(db: Connection): Promise<void> {
    for await (const event of eventsOf(db)) {
      this.all.push(event);
      console.log(`  event: ${describe(event)}`);
    }
  }
}
