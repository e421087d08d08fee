import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { type Agreement, type AgreementContext, GENESIS_MEMBERS } from "../../agreement/agreement.ts";
import { pbft } from "../../agreement/pbft/pbft.ts";
import type { Effect } from "../../effects/effects.ts";
import { FaultModel } from "../../kernel/fault-model.ts";
import { present } from "../../kernel/invariant.ts";
import { defaultParameters } from "../../parameters.ts";
import type { OrdererContext, Saved } from "../orderer.ts";
import { mirbft } from "./mirbft.ts";

const PBFT = pbft({ authentication: "mac" });
const SIGNED = { type: "certified", share: new Uint8Array(64), certificate: new Uint8Array(64) } as const;

function start(self: number, records: Saved["records"][number][] = []) {
  const effects: Effect[] = [];
  let agreement: Agreement | undefined;
  const create = (context: AgreementContext): Agreement => (agreement ??= PBFT.create(context));
  const orderer = mirbft({ ...PBFT, create }).create({
    ...{ self, outbox: effects, faults: FaultModel.byzantine(4), parameters: defaultParameters(4) },
    ...{ members: GENESIS_MEMBERS, silent: new Set(), unheard: new Set() },
    hash: (bytes: Uint8Array) => hash("sha256", bytes, "binary"),
    superior: { behind: false, moved: () => undefined },
  } as unknown as OrdererContext);
  orderer.start({ part: null, anchor: null, records });
  return { self, effects, records, orderer, agreement: present(agreement, "an instance") };
}

type Member = ReturnType<typeof start>;

/** Performs a member's next effect. Returns whether the effect has sent a NewView. */
function step({ self, effects, records, orderer }: Member, all: readonly Member[]): boolean {
  const effect = effects.shift();
  if (effect?.type === "persist") records.push(effect.record);
  if (effect?.type === "certify") orderer.complete(effect.job, SIGNED);
  if (effect?.type !== "send" && effect?.type !== "broadcast") return false;
  const receivers = all.filter((each) =>
    effect.type === "send" ? each.self === effect.to : each.self !== self,
  );
  for (const each of receivers) each.orderer.receive(self, effect.instance, effect.message);
  return effect.message.constructor.name === "PbftNewView";
}

test("a primary is in its epoch once its NewView has left, also after a crash at that moment", () => {
  const all = [0, 1, 2, 3].map((self) => start(self));
  for (const { agreement } of all) agreement.suspect(1);
  while (!all.some((each) => step(each, all))) expect(all.flatMap(({ effects }) => effects)).not.toEqual([]);

  const primary = present(all[1], "the primary");
  for (const { agreement } of [primary, start(1, primary.records)])
    expect([agreement.active, agreement.view, agreement.standing.leaders]).toEqual([true, 1, [0, 1, 2, 3]]);
});
