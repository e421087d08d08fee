import { FaultModel } from "@destiny/core/kernel/fault-model";
import { defaultParameters } from "@destiny/core/parameters";
import { createExecutionState } from "@destiny/core/replica/execution/execution-state";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { digestOf as hash } from "@destiny/crypto/hash/sha256";
import { removeDeterminismGuard } from "@destiny/runtime/determinism/guard/determinism-guard";
import { wholeStackOf } from "@destiny/runtime/determinism/output/hidden-stacks";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import { pino } from "pino";
import { expect, onTestFinished, test } from "vitest";
import type { Genesis } from "../genesis/genesis.ts";
import { StateChecksums } from "../host/replay/state-checksums.ts";
import { ServiceVersions } from "../versions/service-versions.ts";
import { WatchedService } from "./watched-service.ts";

const FUNCTIONS_MAX = 26;
const parameters = defaultParameters(3);
const content = `import { collection, defineService } from "destiny";
  export default defineService({ name: "deep", collections: { rows: collection() },
    commands: { fail() { Error.stackTraceLimit = 100; throw new Error("here"); } } });`;

test(`at most ${FUNCTIONS_MAX} functions lead from the execution of a slot to a command`, () => {
  const version = defineService({ name: "deep", initial: () => ({}), commands: {} });
  noteModules(version, () => [{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  const watched = new WatchedService({ replica: 0, parent: null, logger: pino({ level: "silent" }) });
  onTestFinished(() => watched.close());
  onTestFinished(removeDeterminismGuard);
  const versions = new ServiceVersions(version, { log() {}, watch: (service) => watched.watch(service) });
  let frames: string[] = [];
  const { executor } = createExecutionState({
    self: 0,
    faults: FaultModel.hybrid(3),
    isPartitioned: () => false,
    hash,
    parameters,
    replies: "plain",
    clientPolicy: { type: "anyone", clientsMax: 1 },
    service: new StateChecksums(versions.open({ parameters } as Genesis)).service,
    push() {},
    onCall({ error }) {
      frames = wholeStackOf(error as Error).split("\n");
    },
  });
  const operations = [encodeOperation(OperationKind.Command, encodeJson(["fail"]))];
  const request = Request.create(
    { client: "a".repeat(32), timestamp: 1, operations },
    hash,
    () => new Uint8Array(64),
  );
  request.valid = true;
  executor.execute({ seq: 1, entry: 0, coordinator: 0, value: encodeBatch([request], hash) });

  const [command = -1, slot = -1] = ["service.mjs", "Executor.execute"].map((name) =>
    frames.findIndex((frame) => frame.includes(name)),
  );
  expect(Math.min(command, slot)).toBeGreaterThan(0);
  expect(slot - command, frames.join("\n")).toBeLessThanOrEqual(FUNCTIONS_MAX);
});
