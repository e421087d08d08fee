import { Vote } from "@destiny/core/wire/peers/messages";
import { digest, pinFrames } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { MIR_MESSAGES, MirKind } from "./messages.ts";

const fields = { view: 0x0a0b_0c0d_0e0f, seq: 0, digest: digest("first"), share: new Uint8Array(0) };
const samples = {
  echo: new Vote({ kind: MirKind.Echo, ...fields }),
  ready: new Vote({ kind: MirKind.Ready, ...fields }),
};

pinFrames(new URL("vectors.json", import.meta.url), samples);

test("every kind of MirBFT's has a vector", () => {
  const kinds = Object.values(samples).map(({ kind }) => kind);
  expect(kinds).toEqual(Object.keys(MIR_MESSAGES).map(Number));
});
