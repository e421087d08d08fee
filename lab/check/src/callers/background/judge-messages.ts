import { demand } from "../../oracles/violation.ts";
import type { Tally } from "../../run/tally.ts";
import type { Body, Note } from "./journal.ts";

/** One arrival of a message at an organisation's receiver. */
export interface Delivery {
  readonly id: string;
  readonly to: string;
  readonly body: Body;
  /** What the receiver has answered. No two deliveries have the same. */
  readonly answer: number;
}

/**
 * S27: no two messages share a key, and receivers get exactly the messages that were sent to them. S28: the answer
 * command of each message has run once, with an answer that its receiver has given.
 */
export function judgeMessages(journal: readonly Note[], deliveries: readonly Delivery[], tally: Tally): void {
  const sent = new Map<string, string>();
  for (const note of journal.filter((each) => each.type === "send")) {
    demand(!sent.has(note.id), "S27 messages", () => `two messages share the key ${note.id}`);
    sent.set(note.id, contentOf(note));
  }
  for (const delivery of deliveries) {
    const { id } = delivery;
    const says = (): string => `${id} has arrived as ${contentOf(delivery)}, and was sent as ${sent.get(id)}`;
    demand(sent.get(id) === contentOf(delivery), "S27 messages", says);
  }

  const arrivals = Map.groupBy(deliveries, ({ id }) => id);
  const answers = Map.groupBy(
    journal.filter((each) => each.type === "answer"),
    ({ id }) => id,
  );
  for (const id of new Set([...sent.keys(), ...answers.keys()])) {
    const arrived = arrivals.get(id) ?? [];
    const [first, ...further] = answers.get(id) ?? [];
    demand(arrived.length > 0, "S27 messages", () => `${id} has never arrived`);
    demand(first !== undefined, "S28 answers", () => `the answer to ${id} has never run`);
    demand(
      further.length === 0,
      "S28 answers",
      () => `the answer to ${id} has run ${1 + further.length} times`,
    );
    const isGiven = arrived.some(
      (each) => each.answer === first.answer && contentOf(each) === contentOf(first),
    );
    demand(
      isGiven,
      "S28 answers",
      () => `${id} is answered with ${JSON.stringify(first)}, which no receiver has said`,
    );
    tally.add(arrived.length > 1 ? "messages that arrived again" : "messages that arrived once");
  }
}

function contentOf({ to, body }: Pick<Delivery, "to" | "body">): string {
  return `"${body.text}" to ${to}`;
}
