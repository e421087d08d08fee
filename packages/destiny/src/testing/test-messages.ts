import { resultOf } from "@destiny/client/calls/operation-result";
import { MessageTable } from "@destiny/core/replica/state/messages/message-table";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { encodeData } from "@destiny/core/service/values/plain-data";
import type { Entries } from "@destiny/core/state-tree/state-tree";
import {
  encodeMessageOperation,
  MESSAGE_SIZES,
  textOfMessageId,
} from "@destiny/core/wire/clients/outgoing-messages";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { accountOf } from "@destiny/core/wire/clients/user-id";
import { badArgument, toDestinyError } from "../errors.ts";
import { testId } from "./test-keys.ts";

/** A message that a command has sent. */
export interface TestMessage {
  /** What `context.send` has returned. */
  readonly id: string;
  readonly channel: string;
  readonly to: string;
  readonly body: unknown;
}

/** Runs an operation with the key that has this id and the organisation's name. */
type Execute = (operation: Uint8Array, id: string, organisation: string) => Outcome;

/** The messages of a tested service, and the gateways of all organisations. */
export class TestMessages {
  /** A test need not list its organisations, so any name is a recipient. */
  readonly table: MessageTable = new MessageTable({
    knows: () => true,
    partyOf: accountOf,
    restoreMark: () => 0,
  });
  readonly #execute: Execute;

  constructor(entries: Entries, execute: Execute) {
    this.table.open(entries);
    this.#execute = execute;
  }

  get waiting(): TestMessage[] {
    return [...this.table.all()].map(({ id, channel, to, body }) => ({
      id: textOfMessageId(id),
      channel,
      to,
      body: decodeJson(body),
    }));
  }

  /** Throws a `DestinyError`. */
  acknowledge(id: string, given: unknown): void {
    const message = this.table.all().find((each) => textOfMessageId(each.id) === id);
    if (message === undefined) throw badArgument("deliver takes the id of one of the waiting messages");
    const { to, channel, number } = message;
    try {
      const answer = encodeData(given ?? null, ["answer"]);
      const { answerBytesMax } = MESSAGE_SIZES;
      if (answer.length > answerBytesMax)
        throw badArgument(`the answer has ${answer.length} bytes, and may have ${answerBytesMax}`);
      const body = encodeMessageOperation({ type: "acknowledge", channel, number, answer });
      resultOf(this.#execute(encodeOperation(OperationKind.Command, body), testId(`gateway of ${to}`), to));
    } catch (error) {
      throw toDestinyError(error);
    }
  }
}
