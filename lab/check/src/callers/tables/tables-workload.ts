import { OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { Convertible } from "@destiny/core/service/versions/convertible";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { PlayedEpoch } from "../../harness/played-service.ts";
import { oneOf, type Plan } from "../../plan/plan.ts";
import { Connection } from "../connection.ts";
import { connectSubscriber } from "../live/subscriber.ts";
import type { Stage } from "../stage.ts";
import type { Workload } from "../workload.ts";
import { TablesModel } from "./model.ts";
import { type Batch, FIRST, GROUPS, ROWS, SECOND } from "./service.ts";

const CONNECTIONS = 2;
/** A long batch fills or empties several pages. */
const BATCH_ROWS_MAX = [3, 3, 120];
const KINDS = ["set", "set", "add", "delete"] as const;

/** Collections with counts, sums and a unique index, and programs that write, read and subscribe. */
export class TablesWorkload implements Workload {
  readonly hasBackgroundWork = true;
  readonly #beginsWithSecond: boolean;
  readonly #model: TablesModel;
  #lastAmount = 1;

  constructor({ tables }: Plan) {
    this.#beginsWithSecond = tables === "founded";
    this.#model = new TablesModel(this.#beginsWithSecond);
  }

  createService({ isUpgraded, parameters }: PlayedEpoch): Service {
    const service = (isUpgraded || this.#beginsWithSecond ? SECOND : FIRST).create();
    tellLevel(service.state, parameters, { continues: isUpgraded });
    return service;
  }

  upgrade(service: Service | undefined): void {
    if (service === undefined) this.#model.upgrade();
    else if (!this.#beginsWithSecond) new Convertible(service, [FIRST, SECOND]).prepare(SECOND.version)();
  }

  onExecuted(operation: Uint8Array): void {
    if (operation[0] === OperationKind.Command)
      this.#model.run((decodeJson(operation.subarray(1)) as [string, Batch])[1]);
  }

  async run(stage: Stage): Promise<void> {
    const { random } = stage;
    const runs = Array.from({ length: CONNECTIONS }, async () => {
      const connection = new Connection(stage);
      const call = (): Promise<void> =>
        random.chance(0.7) ? this.#write(stage, connection) : this.#read(stage, connection);
      await stage.repeat(() => connection.burst(call));
      await stage.repeat(() => isBuilt(connection));
    });
    const group = oneOf(GROUPS, random);
    connectSubscriber(stage, [
      { call: ["totals", group], results: () => this.#model.totalsOf(group) },
      // An upgrade changes this result, although the query reads nothing.
      { call: ["version", null], results: () => this.#model.serviceVersions() },
    ]);
    await Promise.all(runs);
    stage.tally.add(this.#beginsWithSecond ? "founded tables" : "upgraded tables");
  }

  async #write({ told, random }: Stage, connection: Connection): Promise<void> {
    const amount = ++this.#lastAmount;
    const from = random.below(ROWS);
    const to = from + 1 + random.below(oneOf(BATCH_ROWS_MAX, random));
    const batch: Batch = { kind: oneOf(KINDS, random), group: oneOf(GROUPS, random), from, to, amount };
    const tell = told.begin(`the batch ${JSON.stringify(batch)}`, connection);
    const versionsWith = (text?: string): number[] => {
      const own = this.#model.executed.get(amount);
      return own !== undefined && (text ?? own.text) === own.text ? [own.version] : [];
    };
    const result = await connection
      .execute(OperationKind.Command, encodeJson(["run", batch]))
      .catch((error) => {
        tell({ text: "an error", isWrite: true, hasFailed: true, versions: versionsWith });
        throw error;
      });
    const text = decodeUtf8(result);
    tell({ text, isWrite: true, versions: () => versionsWith(text) });
  }

  async #read({ told, random }: Stage, connection: Connection): Promise<void> {
    const group = oneOf(GROUPS, random);
    const tell = told.begin(`the query of the totals of ${group}`, connection);
    const text = decodeUtf8(await connection.execute(OperationKind.Query, encodeJson(["totals", group])));
    tell({
      text,
      versions: () => this.#model.totalsOf(group).flatMap((each, version) => (each === text ? version : [])),
    });
  }
}

/** Whether the background steps have ended, and the stored totals are those of the entries. */
async function isBuilt(connection: Connection): Promise<boolean> {
  const asked = connection.execute(OperationKind.Query, encodeJson(["isBuilt"]));
  return (await connection.isAnswered(asked.then(() => undefined))) && decodeJson(await asked) === true;
}
