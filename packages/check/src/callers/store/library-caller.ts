import type { Client } from "@destiny/client/calls/client";
import { EventStream } from "@destiny/client/events/event-stream";
import { invariant } from "@destiny/core/kernel/invariant";
import { decodeValue, encodeGet, encodePut } from "@destiny/core/service/key-value";
import { decodeChange } from "@destiny/core/service/key-value/results";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { httpErrorOf } from "@destiny/gateway/http/http-error";
import { pause } from "@destiny/system/time/waits";
import { oneOf } from "../../plan/plan.ts";
import { textOf } from "./store-history.ts";
import { DEADLINES_MILLIS, KEYS, PREFIXES, type StoreScene } from "./store-scene.ts";

const CALLS_MAX = 5;
/** The calls of a burst begin at these times, so that they have one request or several. */
const OFFSETS_MILLIS = [0, 0, 10, 30];
/** The store's first event says that revisions begin. */
const FIRST_CHANGE = 2;

/** A program with one connection of the library. It has several calls under way, and follows events. */
export class LibraryCaller {
  readonly #scene: StoreScene;
  readonly #client: Client;
  readonly #deadlineMillis: number;

  constructor(scene: StoreScene) {
    this.#scene = scene;
    this.#client = scene.stage.connect();
    this.#client.calls.configure({ isOrdered: true });
    this.#deadlineMillis = oneOf(DEADLINES_MILLIS, scene.stage.random);
  }

  run(): Promise<void> {
    const { stage } = this.#scene;
    this.#follow(oneOf(PREFIXES, stage.random)).catch(stage.fail);
    return stage.repeat(async () => {
      const key = oneOf(KEYS, stage.random);
      const calls = Array.from({ length: 1 + stage.random.below(CALLS_MAX) }, () => this.#call(key));
      return !(await Promise.all(calls)).includes(false);
    });
  }

  /** Resolves with whether the call was answered. */
  async #call(key: string): Promise<boolean> {
    const { timing, random, tally } = this.#scene.stage;
    await pause(timing, oneOf(OFFSETS_MILLIS, random));
    try {
      await (random.chance(0.4) ? this.#put(key) : this.#get(key));
      return true;
    } catch (error) {
      // The gateway has a status for each error that the library documents.
      if (!(error instanceof Error) || httpErrorOf(error) === undefined) throw error;
      tally.add(`failed calls: ${error.name}`);
      return false;
    }
  }

  async #put(key: string): Promise<void> {
    const { stage, history, newValue } = this.#scene;
    const value = newValue();
    const tell = stage.told.begin(`the library's put of ${key}=${textOf(value)}`, this);
    await this.#execute(OperationKind.Command, encodePut(key, value));
    const versions = (): number[] => [history.putOf(textOf(value))?.revision ?? []].flat();
    tell({ text: "done", isWrite: true, versions });
  }

  async #get(key: string): Promise<void> {
    const { stage, history } = this.#scene;
    const tell = stage.told.begin(`the library's get of ${key}`, this);
    const text = textOf(decodeValue(await this.#execute(OperationKind.Query, encodeGet(key))));
    tell({ text, versions: () => history.where((at) => (history.list(key, at)[0]?.value ?? "") === text) });
  }

  async #execute(kind: OperationKind, body: Uint8Array): Promise<Uint8Array> {
    const options = { deadlineMillis: this.#deadlineMillis };
    const { reply, position } = await this.#client.calls.execute(encodeOperation(kind, body), options);
    const outcome = reply.outcomes[position];
    invariant(outcome?.ok === true, "a put or a get succeeds");
    return outcome.result;
  }

  async #follow(prefix: string): Promise<void> {
    const { stage, history } = this.#scene;
    const follower = stage.told.follow(`the library's reader of ${prefix}`, () =>
      history.changes.flatMap(({ key, value, revision }, index) =>
        key.startsWith(prefix) ? { version: revision, text: `${FIRST_CHANGE + index}: ${key}=${value}` } : [],
      ),
    );
    const events = new EventStream(this.#client.reader, {
      after: 0,
      filter: { key: Buffer.from(prefix), isPrefix: true },
      present: ({ number, key, data }) =>
        `${number}: ${textOf(key)}=${textOf(decodeChange(data).stored?.value)}`,
    });
    for await (const text of events) follower.tell(text);
  }
}
