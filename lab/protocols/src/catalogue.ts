// Importing this module makes the comparison protocols and their messages known to the process.
import { linearHybster } from "@destiny/core/agreement/linear-hybster/linear-hybster";
import { pbft } from "@destiny/core/agreement/pbft/pbft";
import { CATALOGUE, LOADED_PROTOCOLS, loadBuiltIn, type Protocol } from "@destiny/core/catalogue";
import { addMessages } from "@destiny/core/frames";
import { present } from "@destiny/core/kernel/invariant";
import { dqbft } from "@destiny/core/ordering/dqbft/dqbft";
import { dispel } from "./dispel/dispel.ts";
import { hotstuff } from "./hotstuff/hotstuff.ts";
import { hybster } from "./hybster/hybster.ts";
import { mirbft } from "./mirbft/mirbft.ts";
import { prime } from "./prime/prime.ts";
import { rcc } from "./rcc/rcc.ts";
import { sbft } from "./sbft/sbft.ts";
import { single } from "./single/single.ts";

const PBFT = pbft({ authentication: "mac" });

const ORDERINGS = {
  "single-linear-hybster": single(linearHybster),
  dqhybster: dqbft({ disseminate: hybster, order: hybster }),
  "single-hybster": single(hybster),
  "single-pbft": single(PBFT),
  "single-pbft-signed": single(pbft({ authentication: "signature" })),
  dqsbft: dqbft({ disseminate: sbft, order: sbft }),
  "single-sbft": single(sbft),
  "chained-hotstuff": hotstuff,
  rcc: rcc(PBFT),
  "rcc-sbft": rcc(sbft),
  mirbft: mirbft(PBFT),
  prime: prime(PBFT),
  dispel: dispel,
};

for (const [name, ordering] of Object.entries(ORDERINGS)) {
  addMessages(ordering.messages);
  loadBuiltIn(name, ordering);
}

/** The protocol of this name with its code, built in or loaded from a file, if there is one. */
export function loadedProtocol(name: string): Protocol | undefined {
  return LOADED_PROTOCOLS.get(name);
}

/** All built-in protocols with their code. */
export const ALL_PROTOCOLS: readonly Protocol[] = CATALOGUE.map(({ name }) =>
  present(loadedProtocol(name), "every built-in protocol has its code"),
);
