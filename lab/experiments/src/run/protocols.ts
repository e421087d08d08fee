import type { AgreementProtocol } from "@destiny/core/agreement/agreement";
import { pbft } from "@destiny/core/agreement/pbft/pbft";
import type { Protocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { dqbft } from "@destiny/core/ordering/dqbft/dqbft";
import type { OrderingProtocol } from "@destiny/core/ordering/orderer";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import { mirbft } from "@destiny/protocols/mirbft/mirbft";
import { rcc } from "@destiny/protocols/rcc/rcc";

/**
 * MirBFT as in the paper's evaluation: a client stays with the leader that it asks first, and a leader has as
 * many slots under way as in an instance of its own (evaluation.md 1.2). Simulated only: view changes of so
 * large a window would not fit into a message.
 */
const STATIC_MIRBFT: Protocol = {
  ...present(loadedProtocol("mirbft"), "MirBFT"),
  name: "mirbft-static",
  summary: "MirBFT whose clients stay with their first leader, as in the paper's evaluation",
  ordering: mirbft(pbft({ authentication: "mac" }), { slotsEach: 64, rotates: false }),
};

const SIGNED_PBFT = pbft({ authentication: "signature" });

/** For the ablation of claim A2: signed Commits prove a decision to others without another exchange. */
const SIGNED_DQPBFT: Protocol = {
  name: "dqpbft-signed",
  faults: present(loadedProtocol("dqpbft"), "DQPBFT").faults,
  replies: "plain",
  summary: "DQBFT over PBFT with signed votes",
  ordering: dqbft({ disseminate: SIGNED_PBFT, order: SIGNED_PBFT }),
};

/** RCC as in the authors' program: a replica without a command proposes nothing, and its round waits. */
const WAITING_RCC: Protocol = {
  ...present(loadedProtocol("rcc"), "RCC"),
  name: "rcc-waiting",
  summary: "RCC whose rounds wait for a command of every replica, as in the paper's evaluation",
  ordering: withoutEmptyBatches(pbft({ authentication: "mac" })),
};

/** Our RCC proposes an empty batch when it has found no command. At that moment, its instances refuse. */
function withoutEmptyBatches(protocol: AgreementProtocol): OrderingProtocol {
  const create: OrderingProtocol["create"] = (context) => {
    let hasNoCommand = false;
    const refusing: AgreementProtocol["create"] = (instance) => {
      const agreement = protocol.create(instance);
      const get = () =>
        !hasNoCommand && Reflect.get(Object.getPrototypeOf(agreement), "mayPropose", agreement);
      return Object.defineProperty(agreement, "mayPropose", { get });
    };
    const orderer = rcc({ ...protocol, create: refusing }).create(context);
    const propose = orderer.propose.bind(orderer);
    orderer.propose = (batches) => {
      const next = (idle: boolean) => {
        const batch = batches.next(idle);
        hasNoCommand = batch === null;
        return batch;
      };
      propose({ waiting: batches.waiting, next });
      hasNoCommand = false;
    };
    return orderer;
  };
  return { ...rcc(protocol), create };
}

/** What can be simulated: all that a cluster can run, and what was only ever measured. */
export const SIMULATED: readonly Protocol[] = [...ALL_PROTOCOLS, STATIC_MIRBFT, SIGNED_DQPBFT, WAITING_RCC];

/** The protocol of this name, if there is one. */
export function findSimulated(name: string): Protocol | undefined {
  return SIMULATED.find((protocol) => protocol.name === name) ?? loadedProtocol(name);
}
