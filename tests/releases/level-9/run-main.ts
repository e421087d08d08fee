// Executes fixed calls with each version of a program at feature level 9, as a replica does, and prints digests as JSON.
// Usage: node run-main.ts PROGRAM
import { createHash, type Hash } from "node:crypto";
import { Random } from "@destiny/core/kernel/random";
import type { ObservedCall } from "@destiny/core/replica/execution/operation-runner";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { readyFields } from "@destiny/core/wire/members/ready";
import {
  digestOfReconfiguration,
  encodeReconfiguration,
  reconfigurationOf,
} from "@destiny/core/wire/members/reconfiguration";
import { DISK_ROUND } from "@destiny/core/wire/peers/clock-reading";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { encodeDescription } from "@destiny/node/genesis/description";
import { administratorsOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { prepareForProgram } from "@destiny/runtime/execution/guard-process";
import { loadService } from "@destiny/runtime/loading/load-service";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { keyOf, request, Stage, timed } from "@destiny/testkit/time/stage";
import { CORRECTION, drawOperation, FILES, strainsOf } from "./calls.ts";

const ENTRIES = 220;
const RESTART_PERIOD = 103;
const STEPS_MAX = 200;
const ADMINISTRATOR = keyOf("administrator");
const HOSTS = ["host 0", "host 1", "host 2"];

const [file = ""] = process.argv.slice(2);
const { replicaDirectories } = await makeCluster();
const made = loadReplicaConfiguration(replicaDirectories[0] ?? "").genesis;
const parameters = { featureLevel: 9, ...(file.includes("outside") && { uncountedCollections: true }) };
const founded = { ...made, parameters: { ...made.parameters, ...parameters } };
const inRealm = await prepareForProgram(modulesOf(file), founded);
const program = inRealm ?? (await loadService(file));
await noteModules(program, modulesOf(file));
const versions = new ServiceVersions(program, { log: () => undefined });

const random = new Random(1);
const digests = { states: createHash("sha256"), results: createHash("sha256"), work: createHash("sha256") };
const counts = { succeeded: 0, failed: 0, unfit: 0 };
let clock = 1_800_000_000_000;
let timestamp = 0;

function genesisOf(epoch: number): Genesis {
  const first = { ...founded, service: versions.versions[epoch] };
  return epoch === 0
    ? first
    : { ...first, epoch, identity: "ab".repeat(32), administrators: administratorsOf(made) };
}

function onCall({ usage }: ObservedCall): void {
  digests.work.update(`${usage?.name} ${usage?.workShare};`);
}

/** Opens the epoch's service. With `after`, it continues that state, as after a restart unless `isNew`. */
function open(number: number, after?: Stage, isNew = false): Stage {
  const epoch = { number, slotsBefore: number * ENTRIES };
  const start = number > 0 && { start: { slot: ENTRIES, state: "cd".repeat(32) } };
  return new Stage(parameters, {
    service: versions.open({ ...genesisOf(number), ...start }),
    overrides: {
      onCall,
      convert: (change, scheduled) =>
        versions.convert({ ...change, description: encodeDescription(genesisOf(change.epoch)) }, scheduled),
      epoch: { ...epoch, administrators: { keys: [ADMINISTRATOR], threshold: 1 } },
    },
    ...(after && { after }),
    ...(isNew && { epoch }),
  });
}

function executeEntry(stage: Stage): void {
  clock += random.below(300);
  timestamp += 1;
  const operations = Array.from({ length: 1 + random.below(4) }, () =>
    drawOperation(random, clock, stage.state.epoch.number + 1),
  );
  const calls = request(`client ${random.below(2)}`, timestamp, operations);
  const held = FILES.map(({ id }) => id);
  const reports = random.chance(0.1)
    ? HOSTS.map((host) => stage.reading(host, 0, { round: DISK_ROUND, held }))
    : [];
  const requests = random.chance(0.7) ? timed(clock, calls) : [calls, ...stage.readings(clock), ...reports];
  execute(stage, ...requests);
}

function execute(stage: Stage, ...requests: Request[]): void {
  for (const result of stage.execute(...requests).flat()) {
    digests.results.update(result);
    counts[decodeOutcome(result).ok ? "succeeded" : "failed"] += 1;
  }
  digests.work.update(`${stage.state.executor.chargedWork} ${stage.state.executor.steps};`);
}

function executeEpoch(number: number, before?: Stage): Stage {
  let stage = open(number, before, before !== undefined);
  for (let entry = 1; entry <= ENTRIES; entry += 1) {
    executeEntry(stage);
    if (entry === 1) execute(stage, request(`strainer ${number}`, timestamp, strainsOf(number + 1)));
    if (entry % RESTART_PERIOD !== 0) continue;
    digests.states.update(stage.checkpoint().root);
    stage = open(number, stage);
  }
  digests.states.update(stage.checkpoint().root);
  return stage;
}

/** Orders the change to the next version, and goes on with calls until the version's preparation has ended the epoch. */
function upgrade(stage: Stage, epoch: number): void {
  // The state keeps the description, and the true one has the random keys of this run.
  const description = Uint8Array.of(epoch);
  const change = { epoch, serial: stage.state.epoch.serial + 1, description, required: HOSTS.map(keyOf) };
  const digest = digestOfReconfiguration(change, digestOf);
  const approvals = [{ key: ADMINISTRATOR, signature: new Uint8Array(64), valid: null }];
  const proposal = request("operator", timestamp, [encodeReconfiguration({ change, digest, approvals })]);
  for (const approval of reconfigurationOf(proposal)?.approvals ?? []) approval.valid = true;
  execute(stage, proposal);
  for (const host of HOSTS) {
    const ready = readyFields(keyOf(host), { ...change, change: digest });
    execute(stage, request(host, ready.timestamp, ready.operations));
  }
  for (let step = 0; !stage.state.epoch.hasEnded; step += 1) {
    if (step > STEPS_MAX)
      throw new Error(
        `the upgrade does not end: ${versions.failure ?? versions.current?.preparation.obstacle}`,
      );
    executeEntry(stage);
    const unfit = versions.current?.preparation.unfit ?? [];
    digests.results.update(unfit.join());
    counts.unfit += unfit.length;
    if (unfit.length > 0) execute(stage, request("corrector", timestamp, [CORRECTION]));
  }
}

let stage = executeEpoch(0);
for (let epoch = 1; epoch < versions.versions.length; epoch += 1) {
  upgrade(stage, epoch);
  stage = executeEpoch(epoch, stage);
}

const hexOf = ([name, hash]: [string, Hash]) => [name, hash.digest("hex").slice(0, 16)];
const found = {
  isInRealm: inRealm !== undefined,
  ...counts,
  ...Object.fromEntries(Object.entries(digests).map(hexOf)),
};
process.stdout.write(JSON.stringify(found));
