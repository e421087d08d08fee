import type { SequenceNumber } from "../../kernel/ids.ts";
import { messageOf, u16, u48 } from "../fields.ts";
import type { MessageTable } from "./message-table.ts";
import { type Message, MessageKind } from "./messages.ts";

/** Asks a member for the last entry that it has executed (docs/design.md#reads). */
export class Poll implements Message {
  readonly kind: MessageKind = MessageKind.Poll;
  /** The run id of the replica that asks. */
  readonly askerRun: number;
  /** Counts the polls of that run. */
  readonly serial: number;

  constructor(fields: Omit<Poll, "kind">) {
    this.askerRun = fields.askerRun;
    this.serial = fields.serial;
  }
}

/**
 * Repeats the fields of a {@link Poll}, and names the last entry that the sender has executed in its present
 * run.
 */
export class PollAnswer implements Message {
  readonly kind: MessageKind = MessageKind.PollAnswer;
  readonly askerRun: number;
  readonly serial: number;
  /** The sender's run id. */
  readonly run: number;
  /** Counted from the genesis; 0 if the run has executed nothing. */
  readonly seq: SequenceNumber;
  readonly entry: number;

  constructor(fields: Omit<PollAnswer, "kind">) {
    this.askerRun = fields.askerRun;
    this.serial = fields.serial;
    this.run = fields.run;
    this.seq = fields.seq;
    this.entry = fields.entry;
  }
}

export const POLL_MESSAGES: MessageTable = {
  [MessageKind.Poll]: {
    name: "Poll",
    fixedSize: true,
    ...messageOf({ askerRun: u48, serial: u48 }, (fields) => new Poll(fields)),
  },
  [MessageKind.PollAnswer]: {
    name: "PollAnswer",
    fixedSize: true,
    ...messageOf(
      { askerRun: u48, serial: u48, run: u48, seq: u48, entry: u16 },
      (fields) => new PollAnswer(fields),
    ),
  },
};
