import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { padded, unpadded } from "./padding.ts";

const through = (change: typeof padded, bytes: Uint8Array): Promise<Buffer> =>
  buffer(Readable.from(change(Readable.from([bytes.subarray(0, 3), bytes.subarray(3)]))));

test.each([0, 1, 7, 999, 1_000, 1_024, 1_025])(
  "%i bytes return, and short ones hide their length",
  async (size) => {
    const stored = await through(padded, Buffer.alloc(size, " "));
    expect(stored).toHaveLength(size < 1_000 ? 1_024 : size);
    expect(await through(unpadded, stored)).toEqual(Buffer.alloc(size, " "));
  },
);

test("content that would be mistaken for padded content is refused", async () => {
  await expect(through(padded, await through(padded, Buffer.from("Ann")))).rejects.toThrow("padding");
});
