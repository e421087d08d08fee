import { MESSAGES } from "../frames.ts";
import { BULK_BYTES_MIN } from "../kernel/flow.ts";
import type { InstanceId, SequenceNumber } from "../kernel/ids.ts";
import { Forward } from "../wire/peers/forward.ts";
import type { MessageRole } from "../wire/peers/message-table.ts";
import { type Message, MessageKind, Proposal } from "../wire/peers/messages.ts";
import { Value } from "../wire/value.ts";

const URGENT_ROLES: readonly MessageRole[] = ["vote", "proof", "view-change", "new-view"];

/**
 * The two queues of a link: `Bulk` for new values, and `Background` for the values and state that a peer has
 * asked for.
 */
export const Lane = { Bulk: 0, Background: 1 } as const;
export type Lane = (typeof Lane)[keyof typeof Lane];

/** A shorter message of a view change, such as a complaint, costs no more than a vote, and is repeated like one. */
const KEPT_BYTES_MIN = 256;

/** What is equal in all copies of a message. */
export interface MessageIdentity {
  readonly kind: MessageKind;
  /** The message, or the view change that it forwards. */
  readonly subject: object;
}

/** How a link treats a message that it may queue or drop. */
export interface Traffic {
  readonly lane: Lane;
  readonly instance: InstanceId;
  /**
   * A small message is queued only behind messages of its instance in its lane. Otherwise it is sent like an
   * urgent one.
   */
  readonly isSmall: boolean;
  /** State goes ahead of the values in its lane, which it probably covers. */
  readonly isState?: boolean;
  /** The names of what the message carries. */
  readonly names: readonly string[];
  /**
   * The message is dropped while one with this name is queued or unacknowledged; null if it is always sent.
   */
  readonly duplicateOf: string | null;
  /** Present if the message is urgent and belongs in `KeptMessages`. The other fields then do not apply. */
  readonly kept?: MessageIdentity;
}

const NO_NAMES: readonly string[] = [];

/** Classifies a message whose frame has `bytes` bytes. Returns null if the message is urgent and not kept. */
export function trafficOf(
  instance: InstanceId,
  message: Message,
  bytes: number,
  isBroadcast: boolean,
): Traffic | null {
  const traffic = laneTrafficOf(instance, message, bytes, isBroadcast);
  if (traffic !== null || bytes < KEPT_BYTES_MIN) return traffic;
  const subject = (message as { readonly viewChange?: Message }).viewChange ?? message;
  const roles = MESSAGES[subject.kind]?.roles;
  if (!roles?.includes("view-change") && !roles?.includes("new-view")) return null;
  const kept = { kind: message.kind, subject };
  return { lane: Lane.Bulk, instance, isSmall: false, names: NO_NAMES, duplicateOf: null, kept };
}

/** Returns null if the message is urgent. */
function laneTrafficOf(
  instance: InstanceId,
  message: Message,
  bytes: number,
  isBroadcast: boolean,
): Traffic | null {
  // A proposal's evidence does not count, so that references to batches never wait for batches.
  const carried = message instanceof Proposal ? (message.value?.bytes.length ?? 0) : bytes;
  const log = MESSAGES[message.kind]?.log;
  // An answer may have many short values.
  const isAskedFor = !isBroadcast && log === "value" && carried > 0;
  if (carried >= BULK_BYTES_MIN || isAskedFor) return queuedTrafficOf(instance, message, isBroadcast);
  // A replica that sees a later slot, or the proof in an answer, before the value would ask for the value again.
  const isForward = message instanceof Forward;
  if (!(isForward || log === "value" || (log === "proof" && !isBroadcast))) return null;
  const lane = isBroadcast || isForward ? Lane.Bulk : Lane.Background;
  return { lane, instance, isSmall: true, names: NO_NAMES, duplicateOf: null };
}

/** Classifies a record of the log that is served to a peer. */
export function trafficOfLog(instance: InstanceId, kind: MessageKind, seq: SequenceNumber): Traffic {
  const name = slotName(instance, kind, seq);
  return { lane: Lane.Background, instance, isSmall: false, names: [name], duplicateOf: name };
}

function queuedTrafficOf(instance: InstanceId, message: Message, isBroadcast: boolean): Traffic | null {
  const { roles = [], contains } = MESSAGES[message.kind] ?? {};
  const isProposal = roles.includes("proposal");
  if (!isProposal && roles.some((role) => URGENT_ROLES.includes(role))) return null;
  // Such a message only passes on proofs or view changes.
  if (roles.length === 0 && contains !== undefined) return null;
  const isAnswer = !isBroadcast && (isProposal || roles.includes("answer"));
  const isState = message.kind === MessageKind.StatePages || message.kind === MessageKind.StateDeclined;
  const names = namesOf(instance, message);
  const duplicateOf = isAnswer || message instanceof Forward ? (names[0] ?? null) : null;
  return {
    lane: isAnswer ? Lane.Background : Lane.Bulk,
    instance,
    isSmall: false,
    isState,
    names,
    duplicateOf,
  };
}

/** The most exact name comes first. */
function namesOf(instance: InstanceId, message: Message): readonly string[] {
  if (message instanceof Forward) return [message.request.digest];
  if (!(message instanceof Proposal))
    return "value" in message && message.value instanceof Value ? [message.value.digest] : NO_NAMES;
  const slot = slotName(instance, message.kind, message.seq);
  return [`${slot}/${message.view}`, slot, message.digest];
}

function slotName(instance: InstanceId, kind: MessageKind, seq: SequenceNumber): string {
  return `${instance}/${kind}/${seq}`;
}
