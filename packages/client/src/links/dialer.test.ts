import { runningMillis } from "@destiny/system/time/running-time";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Dialer } from "./dialer.ts";
import { handshakeQueueOf } from "./handshake-queue.ts";
import { Line } from "./line.ts";
import type { OpenSocket } from "./open-socket.ts";
import { clientContext } from "./open-tls.ts";

const replica = await FakeReplica.listen(0);
const dialers: Dialer[] = [];
const refuse: OpenSocket = () => Promise.reject(new Error("refused"));
const hang: OpenSocket = (_, signal) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

afterEach(async () => {
  for (const dialer of dialers.splice(0)) dialer.stop();
  await vi.advanceTimersByTimeAsync(1000);
});
afterAll(() => {
  vi.useRealTimers();
  return replica.close();
});
beforeAll(() => {
  // The running time has a real timer, without which it would take fake seconds for a pause.
  runningMillis();
  vi.useFakeTimers();
  setInterval(runningMillis, 250);
});

function dial(idle: boolean, open?: OpenSocket, line = new Line()) {
  const openSocket = open && vi.fn(open);
  const link = {
    idle,
    openSocket,
    isIdle: (): boolean => link.idle,
    secured: vi.fn(),
    late: vi.fn(),
    closed: vi.fn(),
  };
  const dialer = new Dialer({ address: replica.address, context: clientContext(), line, openSocket }, link);
  dialers.push(dialer);
  dialer.start();
  return link;
}

test("a thousand idle links make twenty attempts a second together", async () => {
  const open = vi.fn(refuse);
  for (let count = 0; count < 1000; count += 1) dial(true, (...target) => open(...target));
  await vi.advanceTimersByTimeAsync(1);
  expect(open).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(1000);
  expect(open).toHaveBeenCalledTimes(21);
});

test("an idle link waits for another's handshake, and a link with a call does not", async () => {
  const links = [dial(true, hang), dial(true, hang), dial(true, hang), dial(false, hang)] as const;
  const attempts = () => links.map(({ openSocket }) => openSocket?.mock.calls.length);
  await vi.advanceTimersByTimeAsync(1000);
  expect(attempts()).toEqual([1, 0, 0, 1]);
  links[2].idle = false;
  await vi.advanceTimersByTimeAsync(50);
  expect(attempts()).toEqual([1, 0, 1, 1]);
});

test("the time for a welcome grows with the bytes that arrive on other links", async () => {
  const line = new Line();
  const link = dial(false, hang, line);
  for (let second = 0; second < 20; second += 1) {
    line.onBytes(line, 8_000, true);
    await vi.advanceTimersByTimeAsync(1000);
  }
  expect(link.closed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(5100);
  expect(link.closed).toHaveBeenCalledOnce();
});

test("after a timeout, an idle link waits long, or until a call comes", async () => {
  const link = dial(true, hang);
  await vi.advanceTimersByTimeAsync(19_000);
  expect([link.closed.mock.calls.length, link.openSocket?.mock.calls.length]).toEqual([1, 1]);
  link.idle = false;
  await vi.advanceTimersByTimeAsync(50);
  expect(link.openSocket).toHaveBeenCalledTimes(2);
});

test("an attempt that has reached a busy replica is reported as late, and continues", async () => {
  const link = dial(false);
  await new Promise((resolve) => link.secured.mockImplementation(resolve));
  const socket = link.secured.mock.calls[0]?.[0];
  await vi.advanceTimersByTimeAsync(14_000);
  expect([link.late.mock.calls.length, socket.destroyed]).toEqual([1, false]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(socket.destroyed).toBe(true);
});

test("a replica counts as welcoming from any link's welcome until any link's failure", async () => {
  const queue = handshakeQueueOf(replica.address.clientHost, replica.address.clientPort);
  dial(false, hang);
  dialers[0]?.onWelcome();
  dialers[0]?.stop();
  await vi.advanceTimersByTimeAsync(1);
  expect(queue.isWelcoming).toBe(true);
  dial(false, refuse);
  await vi.advanceTimersByTimeAsync(1);
  expect(queue.isWelcoming).toBe(false);
});
