import { KeyValue } from "@destiny/core/key-value/key-value";
import type { Service } from "@destiny/core/service/interface/service";
import { expect, test } from "vitest";
import type { Genesis } from "../../genesis/genesis.ts";
import { descriptionQuestion, withDescription } from "./description-source.ts";

function sourceOf(featureLevel: number, service: Service = new KeyValue()) {
  const genesis = { epoch: 2, parameters: { featureLevel } } as Genesis;
  return withDescription(
    { service, readSources: [] as Parameters<typeof withDescription>[0]["readSources"] },
    genesis,
  ).readSources?.[0];
}

test("a replica describes its service from feature level 4 on, and only for its own epoch", () => {
  expect(sourceOf(3)).toBeUndefined();
  const source = sourceOf(4);
  const answer = source?.answer(descriptionQuestion(2)) as Uint8Array;
  expect(JSON.parse(Buffer.from(answer).toString())).toEqual({ id: { name: "key-value", version: "1" } });
  for (const other of [descriptionQuestion(1), descriptionQuestion(3), Uint8Array.of(2)])
    expect([source?.resolve(other), source?.answer(other)]).toEqual([null, "unknown"]);
});

test("a service whose description throws does not stop the replica", () => {
  const describe = (): never => {
    throw new Error("no schema");
  };
  const source = sourceOf(4, Object.assign(new KeyValue(), { describe }));
  expect(source?.answer(descriptionQuestion(2))).toBe("unknown");
});
