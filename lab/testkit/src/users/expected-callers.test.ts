import { TICKS_PER_MILLI } from "@destiny/core/kernel/ids";
import type { ExpectedCaller } from "@destiny/core/wire/clients/expected-caller";
import { BUNDLE_BYTES_MAX, REQUEST_OVERHEAD_BYTES, Request } from "@destiny/core/wire/clients/request";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { LIMITS } from "@destiny/core/wire/limits";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { keyOf } from "../time/stage.ts";
import { ANN, BOB, certify, HOUR, policyOf, START, sessionOf } from "./certificates.ts";
import { encode, UserStage } from "./user-stage.ts";

const as = (user: string, issuedAt = START) => ({ caller: userIdOf("acme", user, digestOf), issuedAt });
const decode = ({ bytes }: Request) => Request.read(new Reader(new Writer().bytes(bytes).finish()), digestOf);

function call(expected: ExpectedCaller | undefined, operations = encode("who"), name = ANN): Request {
  const fields = { client: sessionOf(name), timestamp: START * TICKS_PER_MILLI, expected, operations };
  return Object.assign(
    Request.create(fields, digestOf, () => new Uint8Array(64)),
    { valid: true },
  );
}

test("a request is skipped until its certificate or a newer one is registered", () => {
  const stage = new UserStage().with(ANN);
  const request = call(as("ann", START + 1));
  expect(stage.run(request, call(as("bob")))).toEqual([]);
  stage.register(certify(ANN, { issuedAt: START + 2, roles: ["guest"] }));
  expect(stage.run(request)).toEqual(["acme/ann guest"]);
});

test("the expected caller is signed, and only a user's request has one", () => {
  const request = call(as("ann"));
  expect(decode(request)).toMatchObject({ expected: as("ann"), digest: request.digest });
  expect(call(as("ann", START + 1)).digest).not.toBe(request.digest);
  expect(() => decode(call(as("ann"), encode("who"), "gateway"))).toThrow(DecodeError);
});

test.each([undefined, as("ann")])("operations have the same room with and without it (%#)", (expected) => {
  const rest = BUNDLE_BYTES_MAX - REQUEST_OVERHEAD_BYTES - 8 - LIMITS.operationBytesMax;
  const withSizes =
    (...sizes: number[]) =>
    () =>
      decode(
        call(
          expected,
          sizes.map((size) => new Uint8Array(size)),
        ),
      );
  expect(withSizes(LIMITS.largeBytesMax)).not.toThrow();
  expect(withSizes(LIMITS.largeBytesMax + 1)).toThrow(DecodeError);
  expect(withSizes(LIMITS.operationBytesMax, rest)).not.toThrow();
  expect(withSizes(LIMITS.operationBytesMax, rest + 1)).toThrow(DecodeError);
});

test("a key reads without a slot only as the caller that it expects", () => {
  const { users } = new UserStage(policyOf("anyone")).with(ANN).stage.state;
  const verdicts = (key: string) =>
    [as("ann"), as("ann", START + 1), as("bob"), { caller: key, issuedAt: 0 }].map((each) =>
      users?.actsAs(key, each),
    );
  expect(verdicts(keyOf(ANN))).toEqual([true, false, false, false]);
  expect(verdicts(keyOf(BOB))).toEqual([false, false, false, true]);
});

test("a key that names no caller reads without a slot only if it is known", () => {
  const stage = new UserStage(policyOf("anyone")).with(ANN);
  const readers = (of = stage) =>
    [ANN, BOB, "stranger"].filter((name) => of.stage.state.users?.actsAs(keyOf(name), undefined));
  expect(readers()).toEqual([ANN]);
  stage.who(ANN, BOB, "stranger");
  expect(readers()).toEqual([ANN, "stranger"]);
  for (const hours of [1, 2]) stage.agree(START + hours * HOUR);
  stage.enterEpoch({ type: "anyone", clientsMax: 16 });
  expect(readers()).toEqual(["stranger"]);
  expect(readers(new UserStage({ type: "anyone", clientsMax: 16 }))).toHaveLength(3);
});
