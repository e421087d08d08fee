import { request, Stage } from "@destiny/testkit/time/stage";
import { expect, test } from "vitest";
import { present } from "../../kernel/invariant.ts";
import { encodeEtcdRequest } from "../../key-value/etcd/requests.ts";
import { KeyValue } from "../../key-value/key-value.ts";
import { encodeRequest } from "../../key-value/requests.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import { decodeOutcome } from "../../wire/clients/reply.ts";
import { Request } from "../../wire/clients/request.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { ALL_EVENTS, decodeEventPage, encodeEventQuestion } from "../state/events/event-questions.ts";

/** A store with a large value under "a", and a small one under a key that is no text. */
function storeAt(featureLevel: number): Stage {
  const stage = new Stage({ featureLevel }, { service: new KeyValue() });
  const puts = [
    { key: encodeUtf8("a"), value: new Uint8Array(300_000), lease: 0 },
    { key: Uint8Array.of(0x80), value: Uint8Array.of(1), lease: 0 },
  ];
  const operations = [encodeOperation(OperationKind.Command, encodeEtcdRequest({ type: "puts", puts }))];
  const fields = { client: "s".repeat(48), timestamp: 1, operations };
  const write = Request.create(fields, stage.options.hash, () => new Uint8Array(64));
  stage.execute(Object.assign(write, { valid: true }));
  return stage;
}

test.each([
  [9, false],
  [10, true],
])("at level %i, a request without a session gets a large value: %s", (level, ok) => {
  const success = [{ type: "get", key: "a" }] as const;
  const get = encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] });
  const [results] = storeAt(level).execute(request("ann", 1, [encodeOperation(OperationKind.Query, get)]));
  expect(decodeOutcome(present(results?.[0], "a result")).ok).toBe(ok);
});

test.each([
  [9, []],
  [10, [3]],
])("at level %i, a page without an audience has the events %j of a binary key", (level, numbers) => {
  const [events] = storeAt(level).state.sources;
  const page = events?.answer(encodeEventQuestion({ type: "page", filter: ALL_EVENTS, after: 2, last: 3 }));
  expect(decodeEventPage(page as Uint8Array).map(({ number }) => number)).toEqual(numbers);
});
