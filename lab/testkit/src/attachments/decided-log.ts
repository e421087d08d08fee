import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Parameters } from "@destiny/core/parameters";
import type { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import { type Announcement, encodeAnnouncement } from "@destiny/core/wire/attachments";
import { decodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { readyFields } from "@destiny/core/wire/members/ready";
import {
  digestOfReconfiguration,
  encodeReconfiguration,
  reconfigurationOf,
} from "@destiny/core/wire/members/reconfiguration";
import { DISK_ROUND } from "@destiny/core/wire/peers/clock-reading";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { keyOf, request, Stage } from "../time/stage.ts";
import { archive, START } from "./archive.ts";

const ADMINISTRATOR = keyOf("administrator");

/** The members of an epoch by their names, and its decided entries. */
export interface LogEpoch {
  readonly number: number;
  readonly members: readonly string[];
  readonly entries: Request[][];
}

/** A state after `position` entries of an epoch. */
export interface Replay {
  readonly stage: Stage;
  readonly epoch: LogEpoch;
  position: number;
}

/** Stands in for the agreement: decides each entry at once, and executes it with the {@link archive}. */
export class DecidedLog {
  epoch: LogEpoch;
  stage: Stage;
  clock: number = START;
  readonly faultsOf: (n: number) => FaultModel;
  /** The organisations that own keys. */
  readonly owners: Map<Digest, string> = new Map();
  readonly #parameters: Partial<Parameters>;
  #next: readonly string[] = [];
  #timestamp = 0;

  constructor(
    members: readonly string[],
    parameters: Partial<Parameters> = {},
    kind: FaultModel["kind"] = "hybrid",
  ) {
    this.faultsOf = (n) => FaultModel[kind](n);
    this.#parameters = parameters;
    this.epoch = { number: 0, members, entries: [] };
    this.stage = this.#open(this.epoch, 0, {});
  }

  get table(): AttachmentTable {
    return present(this.stage.state.attachments, "the table of attachments");
  }

  /** Loads a checkpoint of a state, by default the newest, as this member. */
  load(member: string, from?: Replay): Replay {
    const { stage = this.stage, epoch = this.epoch, position = epoch.entries.length } = from ?? {};
    return { epoch, position, stage: this.#open(epoch, epoch.members.indexOf(member), { after: stage }) };
  }

  decide(...requests: Request[]): Outcome[] {
    this.epoch.entries.push(requests);
    return this.stage
      .execute(...requests)
      .flat()
      .map((result) => decodeOutcome(result));
  }

  /** Ends a round, if any work waits for one. */
  agree(): Outcome[] {
    return this.decide(...this.epoch.members.map((member) => this.stage.reading(member, this.clock)));
  }

  call(client: string, operation: Uint8Array): Outcome {
    const [outcome] = this.decide(request(client, ++this.#timestamp, [operation]));
    return present(outcome ?? this.agree()[0], "an outcome");
  }

  announce(client: string, announcement: Announcement, kind?: number): Outcome {
    return this.call(client, encodeAnnouncement(announcement, kind));
  }

  report(member: string, held: readonly Digest[]): Outcome[] {
    return this.decide(this.stage.reading(member, 0, { round: DISK_ROUND, held }));
  }

  /** Proposes the next members. An empty list cancels the pending change. */
  propose(members: readonly string[]): void {
    this.#next = members;
    const change = {
      epoch: this.epoch.number + 1,
      serial: this.stage.state.epoch.serial + 1,
      description: new Uint8Array(members.length),
      required: members.map(keyOf),
    };
    const approvals = [{ key: ADMINISTRATOR, signature: new Uint8Array(64), valid: null }];
    const operation = encodeReconfiguration({
      change,
      digest: digestOfReconfiguration(change, digestOf),
      approvals,
    });
    const proposal = request("operator", ++this.#timestamp, [operation]);
    for (const approval of reconfigurationOf(proposal)?.approvals ?? []) approval.valid = true;
    this.decide(proposal);
  }

  /** The last `Ready` begins the next epoch. */
  sayReady(member: string): void {
    const { change, digest } = present(this.stage.state.epoch.pending, "a pending change");
    const { timestamp, operations } = readyFields(keyOf(member), { ...change, change: digest });
    this.decide(request(member, timestamp, operations));
    if (!this.stage.state.epoch.hasEnded) return;
    this.epoch = { number: change.epoch, members: this.#next, entries: [] };
    this.stage = this.#open(this.epoch, 0, {
      after: this.stage,
      epoch: { number: change.epoch, slotsBefore: 0 },
    });
  }

  #open({ number, members }: LogEpoch, self: number, from: ConstructorParameters<typeof Stage>[1]): Stage {
    const epoch = { number, slotsBefore: 0, administrators: { keys: [ADMINISTRATOR], threshold: 1 } };
    const clientPolicy = { type: "anyone", clientsMax: 100_000, owners: this.owners } as const;
    const overrides = {
      self,
      epoch,
      clientPolicy,
      faults: this.faultsOf(members.length),
      hostKeys: members.map(keyOf),
    };
    return new Stage(this.#parameters, { ...from, service: archive.create(), overrides });
  }
}
