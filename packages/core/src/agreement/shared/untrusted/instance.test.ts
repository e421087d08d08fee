import { sbft } from "@destiny/protocols/sbft/sbft";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { Anchor } from "../../../wire/peers/anchor.ts";
import { CheckpointProof } from "../../../wire/peers/progress.ts";
import { type AgreementContext, type AgreementProtocol, GENESIS_MEMBERS } from "../../agreement.ts";
import { pbft } from "../../pbft/pbft.ts";

const NOTHING = new Uint8Array(0);
const COVERED = 25;
/** So many that it takes longer than `TIMEOUT` to look at each. */
const CLAIMED = 2 ** 32;
const TIMEOUT = 5_000;

/** Replica 2 of four. */
function contextWith(effects: Effect[]): AgreementContext {
  const nothing = (): void => undefined;
  return {
    instance: 0,
    home: 0,
    faults: FaultModel.byzantine(4),
    members: GENESIS_MEMBERS,
    lowOf: () => COVERED,
    probation: () => 0,
    hash: () => "d".repeat(32),
    self: 2,
    port: new Port({ push: (effect) => void effects.push(effect) }, 0),
    superior: {
      judge: () => {
        throw new Error("nothing is proposed");
      },
      proposed: nothing,
      contradicted: nothing,
      committed: nothing,
      entered: nothing,
      left: nothing,
      outrun: nothing,
    },
    parameters: { window: 8, pullDelay: 10, viewChangeDelay: 100 },
    silent: new Set(),
  };
}

test.each<[string, AgreementProtocol]>([
  ["PBFT", pbft({ authentication: "mac" })],
  ["SBFT", sbft],
])(
  "%s leaves a view at once, even if a broken disk has it believe in slots far above the stable checkpoint",
  (_, protocol) => {
    const effects: Effect[] = [];
    const agreement = protocol.create(contextWith(effects));
    agreement.resume();
    const proof = new CheckpointProof({ seq: 26, root: "r".repeat(32), aggregate: NOTHING });
    agreement.advance(CLAIMED, new Anchor({ proof, part: NOTHING, pageCount: 1, path: [] }));
    agreement.suspect(1);
    expect(agreement.active).toBe(false);
    expect(agreement.view).toBe(1);
  },
  TIMEOUT,
);
