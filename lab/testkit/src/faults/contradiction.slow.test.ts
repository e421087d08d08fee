import type { View } from "@destiny/core/kernel/ids";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import { Contradiction } from "@destiny/core/wire/peers/contradiction";
import { MessageKind, Proposal } from "@destiny/core/wire/peers/messages";
import { expect, test } from "vitest";
import { requestOf, SECOND } from "../attacks/helpers.ts";
import { Cluster } from "../cluster.ts";
import { Forger, type ProposalPosition } from "../forger.ts";

// "A replica triggers a view change if [...] it receives a proof that the leader is faulty" (paper 4.2).

/** A cluster whose replica 0, primary of the first views, is Byzantine. */
class Scene {
  readonly cluster: Cluster;
  readonly forger: Forger;

  constructor(protocol: string, n: number) {
    this.cluster = Cluster.of(protocol, { n, seed: 1, retryMicros: SECOND });
    this.forger = new Forger(this.cluster, 0, "pbft");
  }

  /** A proposal of replica 0 for its first slot, signed, unless another place is given. */
  proposal(command: string, place: ProposalPosition = {}): Proposal {
    return this.forger.batch([requestOf(this.cluster, 0, command)], { seq: 1, ...place });
  }

  /** Views of instance 0 at the others. */
  get views(): readonly View[] {
    const [, ...others] = this.cluster.replicas;
    return others.map((replica) => this.cluster.replica(replica).status().instances[0]?.view ?? -1);
  }
}

test.each(["single-pbft", "single-pbft-signed", "single-sbft", "dqpbft", "dqsbft"])(
  "%s: two proposals that a primary signed for one slot end its view at once, everywhere",
  (protocol) => {
    for (const n of [4, 7]) {
      const scene = new Scene(protocol, n);
      const { cluster, forger } = scene;
      forger.send(0, scene.proposal("one"), 1);
      forger.send(0, scene.proposal("other"), ...cluster.replicas.slice(2));
      cluster.run(SECOND);
      expect(scene.views).toEqual(new Array(n - 1).fill(1));
      expect(cluster.count(MessageKind.Complaint)).toBe(0);
      const accused = cluster.reports.filter(({ reason }) => reason === "equivocation");
      expect(new Set(accused.map(({ peer }) => peer))).toEqual(new Set([0]));
    }
  },
);

test("whom the proof did not reach is shown it again, and follows", () => {
  const scene = new Scene("single-pbft", 4);
  const { cluster, forger } = scene;
  const proof = new Contradiction(0, scene.proposal("one"), scene.proposal("other"));
  const unreached = cluster.drop(({ from, message }) => from === 1 && message instanceof Contradiction);
  forger.send(COMPOSITION, proof, 1);
  cluster.run(SECOND / 2);
  expect(scene.views).toEqual([1, 0, 0]);
  unreached.lift();
  cluster.run(4 * SECOND);
  expect(scene.views).toEqual([1, 1, 1]);
});

test("an invalid proof of a contradiction ends no view", () => {
  const scene = new Scene("single-pbft", 4);
  const { cluster, forger } = scene;
  const one = scene.proposal("one");
  const other = scene.proposal("other");
  const show = (first: Proposal, second: Proposal): View[] => {
    forger.send(COMPOSITION, new Contradiction(0, first, second));
    cluster.run(SECOND);
    return [...scene.views];
  };
  expect(show(one, one), "one proposal, twice").toEqual([0, 0, 0]);
  expect(show(one, scene.proposal("next", { seq: 2 })), "two slots").toEqual([0, 0, 0]);
  const { certificate } = one;
  expect(show(one, new Proposal({ ...other, certificate })), "a false signature").toEqual([0, 0, 0]);
  const later = scene.proposal("one", { view: 4 });
  const too = scene.proposal("other", { view: 4 });
  expect(show(later, too), "a view that nobody has entered").toEqual([0, 0, 0]);
  expect(show(one, other)).toEqual([1, 1, 1]);
});
