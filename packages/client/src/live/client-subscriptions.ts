import { present } from "@destiny/core/kernel/invariant";
import { asRead } from "@destiny/core/service/interface/operation";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { ExecuteOptions } from "../calls/calls.ts";
import type { Client } from "../calls/client.ts";
import { SupersededError } from "../client-errors.ts";
import type { Pack } from "../session/queue/call.ts";
import { Subscriptions } from "./subscriptions.ts";

/** Reads that need a slot share requests as if their results had this size. One that lacks room is repeated. */
const USUAL_RESULT_BYTES = 16_384;

/** Live queries whose reads neither wait for the client's commands nor delay them. One for each client. */
export function subscriptionsOf(client: Client): Subscriptions {
  // Kept results of these reads would displace the kept replies to the client's commands.
  const pack: Pack = (queries) => {
    const operations = queries.map((query) => asRead(query));
    return { operations, positions: [...queries.keys()] };
  };
  return new Subscriptions(client, async (operation, deadlineMillis) => {
    const read = async (options: Partial<ExecuteOptions>) => {
      const { reply, position } = await client.calls.execute(operation, { ...options, deadlineMillis });
      return { outcome: present(reply.outcomes[position], "an outcome"), seq: reply.seq, entry: reply.entry };
    };
    try {
      const answer = await read({ lane: "live", pack, resultBytesMax: USUAL_RESULT_BYTES });
      if (answer.outcome.ok || answer.outcome.code !== OutcomeCode.ResultTooLarge) return answer;
      return await read({ lane: "live", pack });
    } catch (error) {
      if (!(error instanceof SupersededError)) throw error;
      // The reply was lost. Replicas keep that of an ordinary query, so a coordinator cannot withhold it again.
      return read({});
    }
  });
}
