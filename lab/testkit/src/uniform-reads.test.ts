// At level 9 the store treats a reader without a session or an audience as 0.9.0 does, because the replies must agree.
import { transactionOf } from "@destiny/client/store/parse-transaction";
import { present } from "@destiny/core/kernel/invariant";
import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeRequest } from "@destiny/core/key-value/requests";
import { decodeEventPage, encodeEventRequest } from "@destiny/core/replica/state/events/event-questions";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { SESSION_BYTES } from "@destiny/core/wire/clients/client-id";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { keyOf, request, Stage } from "./time/stage.ts";

/** A store in which etcd's API has put values of these sizes. The keys are in Latin-1. */
function storeWith(featureLevel: number, sizes: Record<string, number>): Stage {
  const stage = new Stage({ featureLevel }, { service: new KeyValue() });
  const success = Object.entries(sizes).map(([key, size]) => ({
    type: "put" as const,
    key: Buffer.from(key, "latin1"),
    value: new Uint8Array(size),
    lease: 0,
    withPrevious: false,
  }));
  const puts = encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] });
  stage.execute(request("writer", 1, [encodeOperation(OperationKind.Command, puts)]));
  return stage;
}

test.each([
  [9, expect.stringContaining("upgrade the library")],
  [10, true],
])("at level %i, a request without a session reads a large value: %s", (level, answer) => {
  const stage = storeWith(level, { fits: VALUE_BYTES_MAX, large: VALUE_BYTES_MAX + 1 });
  let timestamp = 0;
  const ask = (client: string, step: object) => {
    const query = encodeOperation(OperationKind.Query, encodeRequest(transactionOf({ success: [step] })));
    const [result] = stage.execute(request(client, ++timestamp, [query])).flat();
    const outcome = decodeOutcome(present(result, "a result"));
    return outcome.ok || outcome.text;
  };

  expect(ask("reader", { get: "fits" })).toBe(true);
  for (const step of [{ get: "large" }, { range: { prefix: "l" } }]) {
    expect(ask("reader", step)).toEqual(answer);
    expect(ask(keyOf("reader") + "1".repeat(SESSION_BYTES), step)).toBe(true);
  }
});

test.each([
  [9, 0],
  [10, 1],
])("at level %i, a page without an audience has %i events of a binary key", (level, count) => {
  const source = present(storeWith(level, { "b\xc3": 1 }).state.sources[0], "the source of events");
  const pageFor = (audience?: "everyone") => {
    const asked = encodeEventRequest({
      filter: { key: Buffer.from("b"), isPrefix: true },
      after: 0,
      audience,
    });
    return decodeEventPage(source.answer(present(source.resolve(asked), "a question")) as Uint8Array);
  };

  expect(pageFor("everyone")).toHaveLength(1);
  expect(pageFor()).toHaveLength(count);
});
