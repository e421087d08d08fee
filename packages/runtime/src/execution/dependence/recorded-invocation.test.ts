import { CallerPart } from "@destiny/core/replica/execution/invocation/caller-reads";
import { RunningInvocation } from "@destiny/core/replica/execution/invocation/running-invocation";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { RecordedInvocation, Requests } from "./recorded-invocation.ts";

test("the repetition of a query reads no more of its caller than the query, whose run may thus be shared", () => {
  const inner = new RunningInvocation({ hash: digestOf });
  inner.begin({ caller: "ann", origin: null, isScheduled: false, seq: 0, entry: 0, time: null }, 0);
  const repeated = new RecordedInvocation(inner, 0).replay(new Requests());
  expect(inner.reads.callerReads).toBe(0);
  expect([repeated.caller, inner.reads.callerReads]).toEqual(["ann", CallerPart.Id]);
});
