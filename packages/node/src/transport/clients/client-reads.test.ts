import type { ClientRead } from "@destiny/core/replica/base/read-source";
import {
  decodeReadReply,
  ReadRefusal,
  type ReadReply,
  type ReadRequest,
} from "@destiny/core/wire/clients/client-reads";
import { bytes, digest } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { ClientReads, UNREAD_BYTES_MAX } from "./client-reads.ts";

const REQUEST: ReadRequest = {
  type: "read",
  client: digest("client"),
  id: 7,
  topic: 1,
  request: bytes(1, 1),
  signature: bytes(64, 0),
};
const PAGE = { question: bytes(1, 1), answer: bytes(2, 2), certificate: bytes(3, 3) };

function open(isSigned = true) {
  const waiting = new Set<ClientRead>();
  const outcomes: unknown[] = [];
  const connection = {
    backlogBytes: 0,
    takesTimes: false,
    send: (frame: Uint8Array) => void outcomes.push((decodeReadReply(frame) as ReadReply).outcome),
  };
  const reads = new ClientReads({
    isSigned: async () => isSigned,
    open: (read) => void waiting.add(read),
    cancel: (read) => void waiting.delete(read),
    tellFeed: () => undefined,
  });
  return { reads, waiting, outcomes, connection };
}

test("a request with a bad signature reaches no replica", async () => {
  const { reads, waiting, outcomes, connection } = open(false);
  await reads.receive(connection, REQUEST);
  expect([waiting.size, outcomes]).toEqual([0, [ReadRefusal.Malformed]]);
});

test("a client that does not read its replies gets no further answers", async () => {
  const { reads, waiting, outcomes, connection } = open();
  for (const id of [1, 2]) await reads.receive(connection, { ...REQUEST, id });
  for (const read of waiting) {
    read.reply(PAGE);
    connection.backlogBytes = UNREAD_BYTES_MAX + 1;
  }
  expect(outcomes).toEqual([PAGE, ReadRefusal.Busy]);
});

test("a cancellation and the end of the connection free the replica, also during the check of the signature", async () => {
  const { reads, waiting, connection } = open();
  for (const id of [7, 7, 8]) await reads.receive(connection, { ...REQUEST, id });
  await reads.receive(connection, { ...REQUEST, type: "cancel" });
  expect(waiting.size).toBe(1);
  const checking = reads.receive(connection, REQUEST);
  reads.forget(connection);
  await checking;
  expect(waiting.size).toBe(0);
});

test.each([true, false])(
  "an answer has its times only if the connection takes them: %s",
  async (takesTimes) => {
    const { reads, waiting, outcomes, connection } = open();
    const timed = { ...PAGE, times: { admission: 1, order: 2, execution: 3, run: 3, longRuns: undefined } };
    await reads.receive({ ...connection, takesTimes }, REQUEST);
    for (const read of waiting) read.reply(timed);
    expect(outcomes).toEqual([takesTimes ? timed : PAGE]);
  },
);

test.each([false, true])("only a connection of this version can take pushes: %s", async (takesTimes) => {
  const { reads, waiting, connection } = open();
  await reads.receive({ ...connection, takesTimes }, REQUEST);
  expect([...waiting].map(({ push }) => push !== undefined)).toEqual([takesTimes]);
});
