import { present } from "@destiny/core/kernel/invariant";
import { asRead } from "@destiny/core/service/interface/operation";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { ExecuteOptions } from "../calls/calls.ts";
import type { Client } from "../calls/client.ts";
import { SupersededError } from "../client-errors.ts";
import type { Pack } from "../session/queue/call.ts";
import type { LiveRead } from "./live-reads.ts";
import { Subscriptions } from "./subscriptions.ts";

/** Reads that need a slot share requests as if their results had this size. One that lacks room is repeated. */
const USUAL_RESULT_BYTES = 16_384;

/** Kept results of these reads would displace the kept replies to the client's commands. */
const pack: Pack = (queries) => ({
  operations: queries.map((query) => asRead(query)),
  positions: [...queries.keys()],
});

/** The live queries of a client. One for each client. */
export function subscriptionsOf(client: Client): Subscriptions {
  return new Subscriptions(client, async (operations, limits) => {
    try {
      if (operations.length > 1)
        return await client.submit(
          operations.map((query) => asRead(query)),
          limits,
        );
      return await readBesideCommands(client, present(operations[0], "an operation"), limits);
    } catch (error) {
      if (!(error instanceof SupersededError)) throw error;
      // The reply was lost. Replicas keep that of an ordinary query, so a coordinator cannot withhold it again.
      return client.submit(operations, limits);
    }
  });
}

/** The read neither waits for the client's commands nor delays them. */
async function readBesideCommands(
  client: Client,
  operation: Uint8Array,
  limits: ExecuteOptions,
): ReturnType<LiveRead> {
  const read = async (resultBytesMax?: number) => {
    const { reply, position } = await client.calls.execute(operation, {
      ...limits,
      lane: "live",
      pack,
      resultBytesMax,
    });
    return {
      outcomes: [present(reply.outcomes[position], "an outcome")],
      seq: reply.seq,
      entry: reply.entry,
    };
  };
  const answer = await read(USUAL_RESULT_BYTES);
  const lacksRoom = answer.outcomes.some(
    (outcome) => !outcome.ok && outcome.code === OutcomeCode.ResultTooLarge,
  );
  return lacksRoom ? read() : answer;
}
