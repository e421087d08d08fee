import { KeyValue } from "@destiny/core/key-value/key-value";
import { attachment } from "@destiny/core/service/calling/attachment";
import { command } from "@destiny/core/service/calling/checked-function";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import { expect, test } from "vitest";
import { z } from "zod";
import type { Genesis } from "../../genesis/genesis.ts";
import { descriptionQuestion, withDescription } from "./description-source.ts";

function sourceOf(service: Service = new KeyValue(), index = 0) {
  const genesis = { epoch: 2 } as Genesis;
  return withDescription(
    { service, readSources: [] as Parameters<typeof withDescription>[0]["readSources"] },
    genesis,
  ).readSources?.[index];
}

test("a replica describes its service only for its own epoch", () => {
  const source = sourceOf();
  const answer = source?.answer(descriptionQuestion(2)) as Uint8Array;
  expect(JSON.parse(Buffer.from(answer).toString())).toEqual({ id: { name: "key-value", version: "1" } });
  for (const other of [descriptionQuestion(1), descriptionQuestion(3), Uint8Array.of(2)])
    expect([source?.resolve(other), source?.answer(other)]).toEqual([null, "unknown"]);
});

test("a service whose description throws does not stop the replica", () => {
  const describe = (): never => {
    throw new Error("no schema");
  };
  const source = sourceOf(Object.assign(new KeyValue(), { describe }));
  expect(source?.answer(descriptionQuestion(2))).toBe("unknown");
});

test("both answers name the forms of sealed places, and the uploads", () => {
  const add = command(z.object({ file: attachment() }), () => 1);
  const service = defineService({
    name: "a",
    initial: () => ({}),
    attachments: {},
    commands: { add },
  }).create();
  for (const index of [0, 1]) {
    const answer = sourceOf(service, index)?.answer(descriptionQuestion(2)) as Uint8Array;
    expect(Buffer.from(answer).toString()).toMatch(/"forms".*"uploads"/);
  }
});
