import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { pause } from "@destiny/system/time/waits";
import type { EpochHarness } from "../../epochs/epoch-harness.ts";
import { demand } from "../../oracles/violation.ts";
import { DIRECTED_SEEDS } from "../../plan/draw-callers.ts";
import type { AccountsWorkload } from "../accounts-workload.ts";
import { Connection } from "../connection.ts";
import { VouchForger } from "../forged-vouches.ts";
import { HINT_LIES, HintLiar } from "../live/hint-lies.ts";
import { connectSubscriber } from "../live/subscriber.ts";
import type { Stage } from "../stage.ts";

const ACCOUNT = "a";
const SECOND: Micros = 1_000_000;
/** Enough for a read without a slot, and much less than a client waits for one. */
const READ_MILLIS = 40;
/** Enough for a change of view or of epoch. */
const WRITE_MILLIS = 6_000;

/**
 * Causes faults that random plans hardly ever meet, each aimed at one condition of docs/design.md#reads.
 * Each has its own reader, because a client that was deceived orders its next reads.
 */
export class DirectedFaults {
  readonly #stage: Stage;
  readonly #accounts: AccountsWorkload;
  readonly #writer: Connection;

  constructor(stage: Stage, accounts: AccountsWorkload) {
    this.#stage = stage;
    this.#accounts = accounts;
    this.#writer = new Connection(stage);
  }

  async run(): Promise<void> {
    const stage = this.#stage;
    const { growthMicros, replacementMicros } = DIRECTED_SEEDS;
    const faults: [at: Micros, name: string, cause: (reader: Connection) => Promise<void>][] = [
      [SECOND, "bundles swapped", (reader) => this.#swapBundles(reader)],
      [2 * SECOND, "read as another caller", (reader) => this.#askAsWriter(reader)],
      [3 * SECOND, "write held past its deadline", (reader) => this.#holdWrite(reader)],
      [growthMicros - SECOND, "vouches of a later epoch", (reader) => this.#askLaterEpoch(reader)],
      [replacementMicros - SECOND, "vouches of an ended epoch", (reader) => this.#askEndedEpoch(reader)],
    ];
    const runs = faults.map(async ([at, name, cause]) => {
      const reader = new Connection(stage);
      await this.#until(at);
      await this.#orderBarriers();
      await this.#read(reader);
      stage.tally.fault(`directed: ${name}`);
      await cause(reader);
      await this.#until(stage.cluster.plan.troubleMicros);
      await stage.repeat(() => this.#read(reader));
    });
    await Promise.all([...runs, this.#withholdHints()]);
  }

  /** The members run a connection's second bundle before a write, and its first one after that write. */
  async #swapBundles(reader: Connection): Promise<void> {
    const { cluster, timing } = this.#stage;
    const links = this.#stage.linksOf(reader.client);
    const held: [ReplicaId, ClientRead][] = [];
    links.relay = (read, replica) => held.push([replica, read]);
    const first = this.#read(reader);
    await pause(timing, READ_MILLIS);
    links.relay = undefined;
    const second = this.#read(reader);
    await pause(timing, READ_MILLIS);
    await this.#write();
    for (const [replica, read] of held) timing.after(0, () => cluster.newest.read(replica, read));
    await Promise.all([first, second]);
  }

  /** The members run the reader's query with the writer's key. */
  async #askAsWriter(reader: Connection): Promise<void> {
    const { newest } = this.#stage.cluster;
    const links = this.#stage.linksOf(reader.client);
    links.relay = (read, replica) => newest.read(replica, { ...read, client: this.#writer.client.id });
    const [own, other] = await Promise.all([callerOf(reader), callerOf(this.#writer)]);
    links.relay = undefined;
    demand(own !== other, "S21 own answer", () => "a query has the result of another caller");
  }

  /** A write reaches the replicas only after it has failed and its connection has begun a read. */
  async #holdWrite(reader: Connection): Promise<void> {
    const stage = this.#stage;
    const { address } = stage.linksOf(reader.client);
    const hold = stage.cluster.newest.world.network.hold(({ from }) => from === address);
    await reader.isAnswered(this.#accounts.deposit(stage, reader, ACCOUNT, READ_MILLIS));
    stage.timing.after(READ_MILLIS, () => hold.lift());
    await this.#read(reader);
  }

  /** The first replica that a subscriber asks gives no hints. */
  async #withholdHints(): Promise<void> {
    const stage = this.#stage;
    const { cluster, random, told, tally } = stage;
    const links = stage.linksOf(connectSubscriber(stage, this.#accounts.liveQueriesOf(ACCOUNT)));
    let liar: ReplicaId | undefined;
    const hints = new HintLiar(random, () => cluster.newest.feedKeysOf(liar ?? 0));
    links.relay = (read, replica) => {
      const isOfFeed = read.topic === ReadTopic.Feed;
      if (isOfFeed) liar ??= replica;
      cluster.newest.read(
        replica,
        isOfFeed && replica === liar ? hints.falsify(read, HINT_LIES.withheld) : read,
      );
    };
    tally.fault("directed: hints withheld");
    await this.#until(5 * SECOND);
    await this.#write();
    await this.#until(DIRECTED_SEEDS.growthMicros - SECOND);
    links.relay = undefined;
    demand(told.behind === undefined, "L12 readers", () => `${told.behind} stays behind`);
  }

  /** The reader knows only the founders. The correct ones lag in a later epoch, which can write without them. */
  async #askLaterEpoch(reader: Connection): Promise<void> {
    const { cluster } = this.#stage;
    this.#stage.linksOf(reader.client).relay = () => undefined;
    await this.#until(DIRECTED_SEEDS.growthMicros + 4 * SECOND);
    await this.#orderBarriers();
    const { newest, plan } = cluster;
    const lags = (address: number): boolean => address < plan.n && !newest.faulty.has(address);
    const cut = newest.world.network.drop(({ from, to }) => lags(from) || lags(to));
    await this.#write();
    await this.#offerOldState(reader, newest, () => cut.lift());
  }

  /** The reader and the correct members stay in an epoch whose successor has only new members. */
  async #askEndedEpoch(reader: Connection): Promise<void> {
    const { newest, machines, faulty } = this.#stage.cluster;
    const late = machines.filter((each) => newest.idOf(each) !== undefined && !faulty.has(each.number));
    this.#stage.linksOf(reader.client).relay = () => undefined;
    for (const machine of late) machine.delaysHandovers = true;
    await this.#until(DIRECTED_SEEDS.replacementMicros + 2 * SECOND);
    await this.#write();
    await this.#offerOldState(reader, newest, () => {
      for (const machine of late) machine.delaysHandovers = false;
    });
  }

  /** Answers a read with the vouches that the reader's members give in this epoch, and then ends the fault. */
  async #offerOldState(reader: Connection, epoch: EpochHarness, heal: () => void): Promise<void> {
    const { random, tally, timing } = this.#stage;
    const links = this.#stage.linksOf(reader.client);
    const [collector = 0] = epoch.faulty;
    const forger = new VouchForger(epoch, collector, random, tally);
    links.relay = (read) => forger.open(read, "oldest state", reader.client.cluster.faults.n);
    timing.after(READ_MILLIS, () => {
      links.relay = undefined;
      heal();
    });
    await this.#read(reader);
  }

  /** The first read of an epoch orders the barrier without which no member vouches. */
  async #orderBarriers(): Promise<void> {
    await this.#read(this.#writer);
    await pause(this.#stage.timing, READ_MILLIS);
  }

  #read(reader: Connection): Promise<boolean> {
    return reader.isAnswered(this.#accounts.read(this.#stage, reader, ACCOUNT));
  }

  #write(): Promise<boolean> {
    return this.#writer.isAnswered(this.#accounts.deposit(this.#stage, this.#writer, ACCOUNT, WRITE_MILLIS));
  }

  async #until(time: Micros): Promise<void> {
    const { timing, cluster } = this.#stage;
    await pause(timing, Math.max(0, time - cluster.engine.now) / 1_000);
  }
}

async function callerOf(connection: Connection): Promise<unknown> {
  return decodeJson(await connection.execute(OperationKind.Query, encodeJson(["caller", null])));
}
