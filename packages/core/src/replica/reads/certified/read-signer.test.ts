import { expect, test, vi } from "vitest";
import { ReadAsk } from "../../../wire/clients/read-messages.ts";
import { OwnShares } from "./own-shares.ts";
import { ReadSigner, type ReadSignerOptions } from "./read-signer.ts";

test("a peer that repeats its question while the signer works gets one share", () => {
  const send = vi.fn();
  const certify = vi.fn();
  const sources = new Map([[1, { topic: 1, answer: () => Uint8Array.of(7) }]]);
  const options = {
    port: { send },
    jobs: { certify },
    hash: String,
  } as unknown as ReadSignerOptions;
  const signer = new ReadSigner(options, sources as never, new OwnShares(options.jobs));
  const ask = new ReadAsk({ topic: 1, question: Uint8Array.of(5) });
  for (const peer of [1, 1, 2, 1]) signer.onAsk(peer, ask);
  certify.mock.calls[0]?.[1]({ type: "certified", share: Uint8Array.of(9) });
  expect(send.mock.calls.map(([peer]) => peer)).toEqual([1, 2]);

  // The share may have been lost.
  signer.onAsk(1, ask);
  expect([send.mock.calls.length, certify.mock.calls.length]).toEqual([3, 1]);
});
