import { Cable, certify, TestBed, until } from "@destiny/testkit/node/mesh-test-bed";
import { afterEach, beforeEach, expect, test } from "vitest";

const certificates = await certify(2);
const HEARTBEATS = { heartbeatMillis: 30, silentHeartbeatsMax: 5, handshakeTimeoutMillis: 3_000 };
let bed: TestBed;

beforeEach(() => {
  bed = new TestBed(certificates);
});
afterEach(() => bed.close());

const pause = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis));

test("a link that is cut silently closes at both ends, and reopens when the network returns", async () => {
  const zero = await bed.open(0, HEARTBEATS);
  const cable = await new Cable(zero.mesh.port).open();
  bed.ports.set(0, cable.port);
  const one = await bed.open(1, HEARTBEATS);
  await until(() => zero.mesh.linked(1) && one.mesh.linked(0));

  await pause(300); // Nobody says anything but heartbeats.
  expect([zero.links, one.links]).toEqual([["+1"], ["+0"]]);
  expect([zero.frames, one.frames]).toEqual([[], []]);

  cable.cut = true;
  await until(() => !zero.mesh.linked(1) && !one.mesh.linked(0));
  expect(zero.faults).toEqual([{ peer: 1, fault: "silent" }]);
  expect(one.faults[0]).toEqual({ peer: 0, fault: "silent" });

  cable.cut = false;
  await until(() => zero.mesh.linked(1) && one.mesh.linked(0));
  cable.close();
});

test("a peer that we do not read from is not silent", async () => {
  const zero = await bed.open(0, HEARTBEATS);
  const one = await bed.open(1, HEARTBEATS);
  await until(() => zero.mesh.linked(1) && one.mesh.linked(0));
  zero.mesh.pause(1);
  await pause(400);
  expect([zero.links, one.links]).toEqual([["+1"], ["+0"]]);
});
