import { expect, test } from "vitest";
import { simulate } from "./simulate.ts";

const SECOND = 1_000_000;

test("DQSBFT goes on within seconds after all its instances have changed view at once", () => {
  const { throughput, roles } = simulate({
    protocol: "dqsbft",
    replicas: 13,
    seed: 1,
    wan: "azure",
    profile: "paper-2022",
    without: [],
    exact: false,
    batch: 200,
    bundle: 200,
    payloadBytes: 512,
    load: { type: "closed", clientsPerRegion: 24, inFlight: 1 },
    // Primaries are suspected before the slots of the dead collector are retried.
    parameters: { suspicionDelay: 2 * SECOND, viewChangeDelay: 2 * SECOND },
    events: [{ at: 2.5 * SECOND, type: "crash", replicas: [7] }],
    warmUp: 3.5 * SECOND,
    duration: 8 * SECOND,
  });
  const newViews = roles.map(({ replicas, sentMessages }) => replicas * (sentMessages["PbftNewView"] ?? 0));
  // Each NewView goes to eleven or twelve peers.
  expect(newViews.reduce((sum, each) => sum + each) / 12).toBeGreaterThan(8);
  expect(throughput).toBeGreaterThan(10_000);
});
