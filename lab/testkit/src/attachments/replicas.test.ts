import { present } from "@destiny/core/kernel/invariant";
import { encodeAnnouncement } from "@destiny/core/wire/attachments";
import { DISK_ROUND, readingOf } from "@destiny/core/wire/peers/clock-reading";
import { Forward } from "@destiny/core/wire/peers/forward";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { Simulation } from "../simulation.ts";
import { keyOf } from "../time/stage.ts";
import { archive, commandOn } from "./archive.ts";

const FILE = { id: keyOf("file"), size: 5, type: "text/plain" };

test.each(["destiny", "dqpbft", "single-pbft", "chained-hotstuff", "mirbft"])(
  "%s orders reports, and the service decides about downloads",
  (name) => {
    const protocol = present(loadedProtocol(name), "a protocol");
    const cluster = new Simulation({ protocol, n: 4, seed: 1, service: () => archive.create() });
    const ann = cluster.addClient(0);
    const rival = cluster.addClient(1);
    const at = (self: number) => present(cluster.replica(self).attachments, "the table of attachments");
    const downloadsAfter = (operation: Uint8Array) => {
      ann.submit([operation]);
      cluster.run(2_000_000);
      return [ann, rival].map(({ key }) => at(2).refusalOfDownload(key, FILE.id));
    };
    expect(downloadsAfter(encodeAnnouncement(FILE))).toEqual(["unknown", "unknown"]);
    expect([ann, rival].map(({ key }) => at(1).mayUpload(key, FILE.id))).toEqual([true, false]);
    for (const self of [1, 2, 3]) cluster.world.host(self).act(() => at(self).report([FILE.id], 0));
    cluster.run(500_000);
    const before = present(at(2).position(), "a position");
    expect(downloadsAfter(commandOn("keep", FILE))).toEqual([null, "forbidden"]);
    expect(at(2).position()?.seq).toBeGreaterThan(before.seq);
    expect(downloadsAfter(commandOn("erase", FILE))).toEqual(["erased", "erased"]);
    expect(at(1).mayUpload(ann.key, FILE.id)).toBe(false);
    expect(cluster.world.reports).toEqual([]);
  },
);

test("a primary cannot leave out reports while it orders the same members' clock readings", () => {
  const protocol = present(loadedProtocol("single-pbft"), "a protocol");
  const cluster = new Simulation({ protocol, n: 4, seed: 1, service: () => archive.create() });
  const { world } = cluster;
  const ann = cluster.addClient(0);
  world.network.drop(
    ({ content }) => content instanceof Forward && readingOf(content.request)?.round === DISK_ROUND,
  );
  ann.submit([encodeAnnouncement(FILE)]);
  cluster.run(2_000_000);
  // With a wrong clock in the primary's batches, the next command needs a round of readings.
  world.setClockOffset(0, -3_600_000);
  for (const self of [1, 2, 3])
    world.host(self).act(() => cluster.replica(self).attachments?.report([FILE.id], 1));
  ann.submit([encodeAnnouncement({ ...FILE, id: keyOf("next") })]);
  cluster.run(500_000);
  expect(cluster.replica(1).attachments?.table.get(FILE.id)?.state).toBe("available");
});

test("a primary cannot leave out reports while it orders the same members' reports on their disks", () => {
  const protocol = present(loadedProtocol("single-pbft"), "a protocol");
  let measurements = 0;
  const diskRoom = () => 2 ** (26 + (measurements++ % 5));
  const cluster = new Simulation({ protocol, n: 4, seed: 1, service: () => archive.create(), diskRoom });
  const { world } = cluster;
  world.network.drop(
    ({ content, to }) => to === 0 && content instanceof Forward && !!readingOf(content.request)?.held,
  );
  cluster.addClient(0).submit([encodeAnnouncement(FILE)]);
  for (let repeats = 0; repeats < 10; repeats += 1) {
    cluster.run(2_000_000);
    for (const self of [1, 2, 3])
      world.host(self).act(() => cluster.replica(self).attachments?.report([FILE.id], repeats));
  }
  expect(cluster.replica(1).attachments?.table.get(FILE.id)?.state).toBe("available");
});
