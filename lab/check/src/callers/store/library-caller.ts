import { EventStream } from "@destiny/client/events/event-stream";
import { decodeValue, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { decodeChange } from "@destiny/core/key-value/results";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { oneOf } from "../../plan/plan.ts";
import { Connection } from "../connection.ts";
import { textOf } from "./store-history.ts";
import { KEYS, PREFIXES, type StoreScene } from "./store-scene.ts";

/** The store's first event says that revisions begin. */
const FIRST_CHANGE = 2;

/** A program with one connection of the library. It has several calls under way, and follows events. */
export class LibraryCaller {
  readonly #scene: StoreScene;
  readonly #connection: Connection;

  constructor(scene: StoreScene) {
    this.#scene = scene;
    this.#connection = new Connection(scene.stage);
  }

  run(): Promise<void> {
    const { stage } = this.#scene;
    this.#follow(oneOf(PREFIXES, stage.random)).catch(stage.fail);
    stage.witnesses.push((key) => this.#connection.isAnswered(this.#get(key)));
    return stage.repeat(() => {
      const key = oneOf(KEYS, stage.random);
      return this.#connection.burst(() =>
        stage.random.chance(0.4) ? stage.witnessed(key, this.#put(key)) : this.#get(key),
      );
    });
  }

  async #put(key: string): Promise<void> {
    const { stage, history, newValue } = this.#scene;
    const value = newValue();
    const tell = stage.told.begin(`the library's put of ${key}=${textOf(value)}`, this);
    await this.#connection.execute(OperationKind.Command, encodePut(key, value));
    const versions = (): number[] => [history.putOf(textOf(value))?.revision ?? []].flat();
    tell({ text: "done", isWrite: true, versions });
  }

  async #get(key: string): Promise<void> {
    const { stage, history } = this.#scene;
    const tell = stage.told.begin(`the library's get of ${key}`, this);
    const text = textOf(decodeValue(await this.#connection.execute(OperationKind.Query, encodeGet(key))));
    tell({ text, versions: () => history.where((at) => (history.list(key, at)[0]?.value ?? "") === text) });
  }

  async #follow(prefix: string): Promise<void> {
    const { stage, history } = this.#scene;
    const follower = stage.told.follow(`the library's reader of ${prefix}`, () =>
      history.changes.flatMap(({ key, value, revision }, index) =>
        key.startsWith(prefix) ? { version: revision, text: `${FIRST_CHANGE + index}: ${key}=${value}` } : [],
      ),
    );
    const events = new EventStream(this.#connection.client.reader, {
      after: 0,
      filter: { key: Buffer.from(prefix), isPrefix: true },
      present: ({ number, key, data }) =>
        `${number}: ${textOf(key)}=${textOf(decodeChange(data).stored?.value)}`,
    });
    for await (const text of events) follower.tell(text);
  }
}
