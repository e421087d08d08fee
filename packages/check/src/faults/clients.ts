import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import type { ClientMessage } from "@destiny/core/wire/client-protocol";
import { CLIENT_BEHAVIOURS } from "../byzantine-clients/catalogue.ts";
import type { Harness } from "../harness/harness.ts";
import type { ByzantineClientDecision, Decision } from "../plan/decisions.ts";
import { encodeKeyed } from "../plan/operations.ts";
import type { Tally } from "../run/tally.ts";

/** Lets Byzantine clients take part, each from the time that its decision says. */
export function applyByzantineClients(harness: Harness, decisions: readonly Decision[], tally: Tally): void {
  for (const decision of decisions) {
    if (decision.kind === "rogue")
      harness.world.engine.after(decision.from, () => join(harness, decision, tally));
  }
}

function join(harness: Harness, { home, behaviour, seed }: ByzantineClientDecision, tally: Tally): void {
  const { world, clients, faults } = harness;
  const { n } = faults;
  const attacker = harness.addByzantineClient(home);
  tally.fault(`client: ${behaviour}`);
  present(
    CLIENT_BEHAVIOURS[behaviour],
    "a behaviour of the catalogue",
  )({
    attacker,
    n,
    random: new Random(seed),
    others: clients.map(({ key }) => key),
    overhear(listener) {
      world.network.watch(({ from, to, content }) => {
        const isOther = from >= n && to < n && harness.clientAt(from) !== attacker.key;
        if (isOther) listener(content as ClientMessage);
      });
    },
  });
}

/** Lets clients submit what the plan says, when it says so. */
export function applyWorkload(harness: Harness, decisions: readonly Decision[]): void {
  for (const decision of decisions) {
    if (decision.kind !== "command") continue;
    const client = harness.clients[decision.client];
    const operations = decision.operations.map(encodeKeyed);
    harness.world.engine.after(decision.at, () => void client?.submit(operations));
  }
}
