import { expect, test } from "vitest";
import { complainedOf, SECOND } from "../attacks/helpers.ts";
import { Cluster } from "../cluster.ts";

test.for(["destiny", "dqpbft"])("%s: open slots cause no complaint during a pause of the network", (name) => {
  const options = { n: 4, seed: 1, parameters: { statusPeriod: SECOND }, mesh: { rates: [] } };
  const cluster = Cluster.of(name, options);
  cluster.run(2.1 * SECOND);
  const pause = cluster.hold(() => true);
  for (const replica of cluster.replicas) cluster.submit(replica, `of ${replica}`);
  cluster.run(10 * SECOND);
  // The statuses arrive first, and the rest within a timeout.
  const backlog = cluster.hold(({ instance }) => instance <= cluster.oInstance);
  pause.lift();
  cluster.run(1.25 * SECOND);
  backlog.lift();
  cluster.run(2 * SECOND);
  expect(cluster.executed(0)).toHaveLength(4);
  expect(complainedOf(cluster)).toEqual([]);
});
