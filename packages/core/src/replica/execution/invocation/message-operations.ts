// Executes what gateways ask about their organisations' messages.

import { OperationKind } from "../../../service/interface/operation.ts";
import { withVersion } from "../../../service/interface/version-tag.ts";
import { decodeJson, type Json } from "../../../service/values/canonical-json.ts";
import { isReference } from "../../../service/values/declared/references.ts";
import { isLabel } from "../../../service/values/declared/sealed-value.ts";
import { WORK, type WorkMeter } from "../../../service/values/work.ts";
import {
  decodeMessageOperation,
  encodeMessagePage,
  encodeMessageSummary,
  type MessageOperation,
  onlyReadsMessages,
  textOfMessageId,
  type WaitingMessage,
} from "../../../wire/clients/outgoing-messages.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import type { MessageTable } from "../../state/messages/message-table.ts";
import type { Surroundings } from "./surroundings.ts";

const MALFORMED: Outcome = { ok: false, code: OutcomeCode.Malformed };
const FORBIDDEN: Outcome = {
  ok: false,
  code: OutcomeCode.Forbidden,
  text: "messages are only for a key to which the list of clients gives the organisation's name, and not for a user",
};

/** The caller's organisation, and what the operation works on. */
interface Asking {
  readonly to: string;
  readonly table: MessageTable;
  readonly around: Surroundings;
  readonly work: WorkMeter;
}

/** Runs a command or query that `isAboutMessages`. The caller's name alone selects the messages. */
export function runMessageOperation(bytes: Uint8Array, around: Surroundings, work: WorkMeter): Outcome {
  const operation = unlessMalformed(() => decodeMessageOperation(bytes.subarray(1)));
  const table = around.replica.messages;
  if (operation === null || table === undefined) return MALFORMED;
  if (onlyReadsMessages(operation) !== (bytes[0] === OperationKind.Query)) return MALFORMED;
  const to = around.clientName;
  if (to === undefined || around.user !== undefined) return FORBIDDEN;
  work.units += WORK.typedCall;
  switch (operation.type) {
    case "summary":
      return { ok: true, result: encodeMessageSummary(table.summaryFor(to)) };
    case "page": {
      const messages = table.pageOf(to, operation.channel, operation.after, operation.countMax);
      work.units += WORK.event * messages.length;
      return { ok: true, result: encodeMessagePage(messages) };
    }
    case "acknowledge":
      return acknowledge(operation, { to, table, around, work });
    case "confirm":
      table.confirm(to);
      return { ok: true, result: new Uint8Array(0) };
  }
}

/** The message leaves the state in the step that schedules its answer, so the answer runs once. */
function acknowledge(
  { channel, number, answer }: Extract<MessageOperation, { type: "acknowledge" }>,
  asking: Asking,
): Outcome {
  const { to, table, work } = asking;
  const message = table.find(to, channel, number);
  if (message === undefined) return { ok: true, result: Uint8Array.of(0) };
  work.units += WORK.write + WORK.event;
  const refusal = answer && message.answerCommand !== undefined && scheduleAnswer(message, answer, asking);
  if (refusal) return refusal;
  table.remove(to, channel, number);
  return { ok: true, result: Uint8Array.of(1) };
}

/** Returns the outcome for an answer that is not scheduled. */
function scheduleAnswer(message: WaitingMessage, answer: Uint8Array, asking: Asking): Outcome | null {
  const { to, around, work } = asking;
  const { caller } = around;
  const { schedule } = around.replica;
  if (schedule === undefined) return MALFORMED;
  work.units += (message.body.length + answer.length) / WORK.decodedBytesPerUnit;
  const flaw = flawOfAnswer(answer, message.body);
  if (flaw !== null) return { ok: false, code: OutcomeCode.InvalidArguments, text: flaw };
  const command = answerCallOf(message, to, decodeUtf8(answer));
  const text = schedule.refusal({ caller, count: 1, bytes: command.length });
  if (text !== null) return { ok: false, code: OutcomeCode.QuotaExceeded, text };
  schedule.add({ at: 0, caller, command });
  return null;
}

/** Implements `PendingCommands.awaited`. */
export function* awaitedAnswersIn(table: MessageTable | undefined): Generator<Uint8Array> {
  for (const message of table?.all() ?? [])
    if (message.answerCommand !== undefined) yield answerCallOf(message, message.to, "null");
}

/** The call of a message's answer command. `answer` must be one JSON value, or it could add members. */
function answerCallOf(message: WaitingMessage, to: string, answer: string): Uint8Array {
  const { answerCommand, id, body, version } = message;
  const members = `"answer":${answer},"id":"${textOfMessageId(id)}","message":${decodeUtf8(body)},"to":${JSON.stringify(to)}`;
  return withVersion(encodeUtf8(`[${JSON.stringify(answerCommand)},{${members}}]`), version);
}

/**
 * Nobody checks who has uploaded or sealed the values in a scheduled command's argument. So an answer may have only
 * those that the service has put into the message.
 */
function flawOfAnswer(answer: Uint8Array, body: Uint8Array): string | null {
  const decoded = unlessMalformed(() => ({ value: decodeJson(answer) }));
  if (decoded === null) return "the answer is not plain data in JSON";
  const found = declaredIn(decoded.value);
  if (found.length === 0) return null;
  const sent = new Set(declaredIn(decodeJson(body)));
  if (found.every((each) => sent.has(each))) return null;
  return "the answer has a sealed value or an attachment that the message lacks";
}

/** The outermost sealed values and references, each as JSON with sorted keys. */
function declaredIn(value: Json): string[] {
  if (typeof value !== "object" || value === null) return [];
  const isDeclared: boolean = isReference(value) || (isLabel(value) && "sealed" in value);
  return isDeclared ? [JSON.stringify(value)] : Object.values(value).flatMap(declaredIn);
}
