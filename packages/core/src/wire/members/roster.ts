import type { Configuration } from "../../kernel/configurations.ts";
import type { Digest, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { REPLICAS_MAX } from "../../kernel/ids.ts";
import type { MessageTable } from "../peers/message-table.ts";
import { type Message, MessageKind } from "../peers/messages.ts";
import { DecodeError, Reader } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { readIdentity, type SubsystemIdentity, writeIdentity } from "./subsystem-identity.ts";

/** Number of identities that are remembered per replica. Older identities are dropped. */
const IDENTITIES_MAX = 4;

/** An identity that was admitted, and the first configuration that has it. */
export interface Admitted extends SubsystemIdentity {
  readonly configuration: Configuration;
}

/** The record of a replica whose trusted subsystem has been replaced at least once. */
export interface Member {
  readonly replica: ReplicaId;
  /** Number of readmissions of this replica since genesis. */
  readonly admissions: number;
  /** The slot of the global order of the latest readmission. */
  readonly seq: SequenceNumber;
  /** The remembered identities, oldest first. */
  readonly identities: readonly Admitted[];
}

/**
 * The keys of all configurations, stored as differences from the genesis (hybster.md 10.1). A roster is
 * immutable, and equal at all correct replicas after the same slot.
 */
export class Roster implements Message {
  readonly kind: MessageKind = MessageKind.Roster;
  /** The newest configuration. Each readmission increments it. */
  readonly configuration: Configuration;
  /** The replicas whose subsystem has been replaced, sorted by replica id. */
  readonly members: readonly Member[];

  constructor(configuration: Configuration, members: readonly Member[]) {
    this.configuration = configuration;
    this.members = members;
  }

  of(replica: ReplicaId): Member | null {
    return this.members.find((member) => member.replica === replica) ?? null;
  }

  /**
   * A replica's identity in a configuration. Returns null if the identity is that of the genesis, and
   * undefined if the configuration is not known yet or the identity is no longer remembered.
   */
  identity(replica: ReplicaId, configuration: Configuration): Admitted | null | undefined {
    if (configuration > this.configuration) return undefined;
    const member = this.of(replica);
    if (member === null) return null;
    const known = member.identities.findLast((each) => each.configuration <= configuration);
    return known ?? (member.admissions > member.identities.length ? undefined : null);
  }

  /**
   * The digest of all identities in which a configuration differs from the genesis; null for configuration 0.
   */
  table(configuration: Configuration, hash: Hash): Digest | null {
    if (configuration === 0) return null;
    const out = new Writer(512).u32(configuration);
    for (const { replica } of this.members) {
      const identity = this.identity(replica, configuration);
      if (identity === null || identity === undefined) continue;
      out.u16(replica).u32(identity.configuration);
      writeIdentity(identity, out);
    }
    return hash(out.finish());
  }

  /** Returns the roster of the next configuration, in which `subsystem` replaces the replica's identity. */
  admit(replica: ReplicaId, subsystem: SubsystemIdentity, seq: SequenceNumber): Roster {
    const before = this.of(replica);
    const configuration = this.configuration + 1;
    const identities = [...(before?.identities ?? []), { ...subsystem, configuration }];
    const member = {
      replica,
      admissions: (before?.admissions ?? 0) + 1,
      seq,
      identities: identities.slice(-IDENTITIES_MAX),
    };
    const others = this.members.filter((each) => each.replica !== replica);
    const members = [...others, member].sort((a, b) => a.replica - b.replica);
    return new Roster(configuration, members);
  }
}

/** The roster of a cluster before its first readmission. */
export const GENESIS_ROSTER: Roster = new Roster(0, []);

/** Encodes the roster as a page of the replicated state. */
export function encodeRoster(roster: Roster): Uint8Array {
  const out = new Writer(16);
  writeRoster(roster, out);
  return out.finish();
}

/** Decodes the result of {@link encodeRoster}. Throws {@link DecodeError}. */
export function decodeRoster(bytes: Uint8Array): Roster {
  const input = new Reader(bytes);
  const roster = readRoster(input);
  input.end();
  return roster;
}

function writeRoster({ configuration, members }: Roster, out: Writer): void {
  out.u32(configuration).u32(members.length);
  for (const { replica, admissions, seq, identities } of members) {
    out.u16(replica).u32(admissions).u48(seq).u32(identities.length);
    for (const identity of identities) {
      out.u32(identity.configuration);
      writeIdentity(identity, out);
    }
  }
}

/** Reads a roster and leaves any following bytes unread. Throws {@link DecodeError}. */
export function readRoster(input: Reader): Roster {
  const configuration = input.u32();
  const count = input.count(REPLICAS_MAX, 16);
  const members = Array.from({ length: count }, () => readMember(input));
  const ordered = members.every(({ replica }, index) => replica > (members[index - 1]?.replica ?? -1));
  if (!ordered) throw new DecodeError("members out of order");
  return new Roster(configuration, members);
}

function readMember(input: Reader): Member {
  const replica = input.u16();
  const admissions = input.u32();
  const seq = input.u48();
  const count = input.count(IDENTITIES_MAX, 27);
  const identities = Array.from({ length: count }, () => ({
    configuration: input.u32(),
    ...readIdentity(input),
  }));
  return { replica, admissions, seq, identities };
}

export const ROSTER_MESSAGES: MessageTable = {
  [MessageKind.Roster]: {
    name: "Roster",
    write: (message, out) => writeRoster(message as Roster, out),
    read: (_kind, input) => readRoster(input),
    log: "state",
  },
};
