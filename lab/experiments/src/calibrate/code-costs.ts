import type { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch, requestsOf } from "@destiny/core/wire/peers/batch";
import { MessageKind, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { decodeFrame, encodeFrame } from "@destiny/protocols/frames";
import type { Scenario } from "../run/scenario.ts";
import { simulate } from "../run/simulate.ts";
import { PAYLOAD_BYTES } from "./configurations.ts";
import { cpuMicros } from "./cpu-time.ts";
import { COMMANDS, executionMicros, requestsIn } from "./execution-costs.ts";

/** What our own code costs here. Micros of one processor, nanos where it says so. */
export interface CodeCosts {
  /** To write or to read a small message. */
  readonly codec: number;
  /** To read a batch and hash it. */
  readonly batchNanosPerByte: number;
  readonly batchPerRequest: number;
  /** To put a batch together and to write it. */
  readonly batchWriteNanosPerByte: number;
  /** The protocol's own work for each message, and besides for each slot. */
  readonly protocol: number;
  readonly protocolPerSlot: number;
  readonly executePerCommand: number;
  readonly executePerRequest: number;
}

const NOTHING = new Uint8Array(0);
const DIGEST = "\0".repeat(32);
const SECOND = 1_000_000;

/** Measures codec, execution and protocols. */
export async function codeCosts(): Promise<CodeCosts> {
  const vote = new Vote({
    kind: MessageKind.CommitSig,
    view: 1,
    seq: 1,
    digest: DIGEST,
    share: new Uint8Array(96),
  });
  const frame = encodeFrame(1, vote);
  const writing = await cpuMicros(1_000, () => repeat(() => encodeFrame(1, vote)));
  const reading = await cpuMicros(1_000, () => repeat(() => decodeFrame(frame, digestOf)));
  const one = await batchCosts(1);
  const many = await batchCosts(COMMANDS);
  return {
    codec: (writing + reading) / 2,
    batchNanosPerByte: (one.reading / one.bytes) * 1_000,
    batchWriteNanosPerByte: (one.writing / one.bytes) * 1_000,
    batchPerRequest: Math.max(0, (many.reading - one.reading) / COMMANDS),
    ...protocolCosts(),
    executePerCommand: one.executing / COMMANDS,
    executePerRequest: Math.max(0, (many.executing - one.executing) / COMMANDS),
  };
}

interface BatchCosts {
  readonly bytes: number;
  readonly writing: number;
  readonly reading: number;
  readonly executing: number;
}

/** Of {@link COMMANDS} commands in so many requests. */
async function batchCosts(requests: number): Promise<BatchCosts> {
  const list = requestsIn(requests);
  const writing = await cpuMicros(1, () => encodeFrame(0, proposalOf(list)));
  const frame = encodeFrame(0, proposalOf(list));
  const read = (): Proposal => {
    const proposal = decodeFrame(frame, digestOf).message as Proposal;
    if (proposal.value !== null) requestsOf(proposal.value, digestOf);
    return proposal;
  };
  const reading = await cpuMicros(1, read);
  return { bytes: frame.length, writing, reading, executing: executionMicros(requests) };
}

function proposalOf(requests: readonly Request[]): Proposal {
  const value = encodeBatch(requests, digestOf);
  const place = { kind: MessageKind.Prepare, view: 0, seq: 1, digest: value.digest, extension: 0 };
  return new Proposal({ ...place, certificate: new Uint8Array(64), share: NOTHING, value, evidence: [] });
}

/**
 * Simulations in which nothing takes virtual time take real time for the protocol's work, and for little
 * else. In a large cluster votes are nearly all of that work, and a small one shows what a slot costs besides.
 */
function protocolCosts(): Pick<CodeCosts, "protocol" | "protocolPerSlot"> {
  const perSlot = (replicas: number, seconds: number) => {
    simulate(scenarioOf(replicas, seconds * SECOND));
    const begun = process.cpuUsage();
    const { wall, executed } = simulate(scenarioOf(replicas, seconds * SECOND));
    const { user, system } = process.cpuUsage(begun);
    const slots = (replicas * executed) / COMMANDS;
    return { micros: (user + system) / slots, messages: wall.delivered / slots };
  };
  const large = perSlot(49, 0.6);
  const small = perSlot(10, 4);
  const protocol = large.micros / large.messages;
  return { protocol, protocolPerSlot: Math.max(0, small.micros - protocol * small.messages) };
}

function scenarioOf(replicas: number, duration: number): Scenario {
  return {
    protocol: "single-pbft",
    replicas,
    seed: 1,
    duration,
    warmUp: duration / 100,
    wan: "lan",
    profile: "paper-2022",
    without: ["cpu", "bandwidth", "jitter"],
    batch: COMMANDS,
    bundle: COMMANDS,
    payloadBytes: PAYLOAD_BYTES,
    load: { type: "open", requestsPerSecond: 500 },
    events: [],
    exact: true,
  };
}

function repeat(run: () => unknown): void {
  for (let i = 0; i < 1_000; i += 1) run();
}
