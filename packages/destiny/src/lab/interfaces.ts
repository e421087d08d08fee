// The part of `destiny/lab` that later versions keep: what a protocol implements, and what it is given.
export {
  type Agreement,
  type AgreementContext,
  type AgreementParameters,
  type AgreementProtocol,
  FIRST_STANDING,
  type InstanceAddress,
  type Members,
  primaryOf,
  type Standing,
  type Superior,
  Verdict,
} from "@destiny/core/agreement/agreement";
export { linearHybster } from "@destiny/core/agreement/linear-hybster/linear-hybster";
export { type PbftOptions, pbft } from "@destiny/core/agreement/pbft/pbft";
export type { Protocol } from "@destiny/core/catalogue";
export type { Effect, Job, JobResult, LogRecord, Share, Watermark } from "@destiny/core/effects/effects";
export { Jobs } from "@destiny/core/effects/jobs";
export { type Outbox, Port } from "@destiny/core/effects/port";
export { FaultModel } from "@destiny/core/kernel/fault-model";
export type {
  Digest,
  InstanceId,
  Micros,
  ReplicaId,
  SequenceNumber,
  Ticket,
  TimerId,
  View,
} from "@destiny/core/kernel/ids";
export { invariant, present } from "@destiny/core/kernel/invariant";
export { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
export { dqbft } from "@destiny/core/ordering/dqbft/dqbft";
export {
  type Batches,
  COMPOSITION,
  type Delivery,
  type InstanceStatus,
  type Orderer,
  type OrdererContext,
  type OrdererSuperior,
  type OrderingProtocol,
  type Routing,
  type Rulebook,
  type RulebookContext,
  type Saved,
} from "@destiny/core/ordering/orderer";
export {
  type AgreementDefinition,
  type Composition,
  type OrderingDefinition,
  OWN_MESSAGE_KINDS,
  type ProtocolDefinition,
} from "@destiny/core/own/definition";
export type { Check } from "@destiny/core/wire/check";
export type { Claim } from "@destiny/core/wire/claim";
export { codecOf, type Field, messageOf } from "@destiny/core/wire/fields";
export { ANCHOR, Anchor, anchorCheck } from "@destiny/core/wire/peers/anchor";
export { CERTIFICATE, LISTED_CERTIFICATE, PROPOSAL, VOTE } from "@destiny/core/wire/peers/common-codecs";
export {
  containedOf,
  type MessageCodec,
  type MessageEntry,
  type MessageRole,
  type MessageTable,
  mergeTables,
} from "@destiny/core/wire/peers/message-table";
export {
  Certificate,
  type Evidence,
  type Message,
  MessageKind,
  NOTHING,
  Proposal,
  Pull,
  type Signed,
  type SlotContent,
  type SlotDigest,
  Vote,
} from "@destiny/core/wire/peers/messages";
export { DecodeError, Reader } from "@destiny/core/wire/reader";
export { type Hash, Value } from "@destiny/core/wire/value";
export { Writer } from "@destiny/core/wire/writer";
export { hybster } from "@destiny/protocols/hybster/hybster";
export { mirbft } from "@destiny/protocols/mirbft/mirbft";
export { defineProtocol } from "@destiny/protocols/own/define-protocol";
export { prime } from "@destiny/protocols/prime/prime";
export { rcc } from "@destiny/protocols/rcc/rcc";
export { sbft } from "@destiny/protocols/sbft/sbft";
export { single } from "@destiny/protocols/single/single";
