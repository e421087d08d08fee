import { certify, TestBed, until } from "@destiny/testkit/node/mesh-test-bed";
import { afterEach, beforeEach, expect, test } from "vitest";

const certificates = await certify(3);
let bed: TestBed;

beforeEach(() => {
  bed = new TestBed(certificates);
});
afterEach(() => bed.close());

test("frames that are sent before the first link is up arrive while the mesh gathers its peers", async () => {
  const zero = await bed.open(0, {}, { gatherMillis: 60_000 });
  zero.mesh.broadcast(Buffer.from("early"));
  const one = await bed.open(1);
  await until(() => zero.mesh.linked(1));
  zero.mesh.send(1, Buffer.from("later"));
  await until(() => one.frames.some(({ frame }) => Buffer.from(frame).toString() === "later"));
  expect(one.frames.map(({ frame }) => Buffer.from(frame).toString())).toEqual(["early", "later"]);
});

test("a guest links only while it is named, and gets answers but no broadcasts", async () => {
  const zero = await bed.open(0, {}, { peers: [] });
  const guest = await bed.open(2);
  await until(() => zero.faults.some(({ fault }) => fault === "certificate"));
  zero.mesh.setGuests([{ id: 2, fingerprint: bed.certificate(2).fingerprint }]);
  await until(() => zero.mesh.linked(2));
  zero.mesh.broadcast(Buffer.from("vote"));
  zero.mesh.send(2, Buffer.from("answer"));
  await until(() => guest.frames.length > 0);
  expect(guest.frames.map(({ frame }) => Buffer.from(frame).toString())).toEqual(["answer"]);
  expect(zero.mesh.statistics()).toEqual([]);

  zero.faults.length = 0;
  zero.mesh.setGuests([]);
  await until(() => zero.faults.some(({ fault }) => fault === "certificate"));
  expect([zero.mesh.linked(2), guest.mesh.linked(0)]).toEqual([false, false]);
});
