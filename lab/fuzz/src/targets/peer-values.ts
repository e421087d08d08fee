// What the messages between replicas carry as bytes: proposed values, the orderers' parts of a checkpoint, and members.
import { decodeStatements, encodeStatements } from "@destiny/core/agreement/pbft/codec";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { encodeOrderValue, orderListOf } from "@destiny/core/ordering/dqbft/order-value";
import * as dqbft from "@destiny/core/ordering/dqbft/orderer-part";
import { decodeHandover, encodeHandover } from "@destiny/core/wire/members/handover";
import { decodeRoster, encodeRoster, GENESIS_ROSTER } from "@destiny/core/wire/members/roster";
import { encodeBatch, isWellFormedBatch, requestsOf } from "@destiny/core/wire/peers/batch";
import { Certificate } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { decodeBitmap, encodeBitmap } from "@destiny/crypto/certificates/bitmap";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { decodeFrame } from "@destiny/protocols/frames";
import * as hotstuff from "@destiny/protocols/hotstuff/chain";
import { encodeMatrix, matrixOf } from "@destiny/protocols/prime/matrix";
import * as prime from "@destiny/protocols/prime/part";
import { encodeFiller, fillerOf } from "@destiny/protocols/rcc/contribution";
import * as rcc from "@destiny/protocols/rcc/part";
import * as single from "@destiny/protocols/single/single-part";
import { canonical, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, vectorsIn } from "../samples.ts";

const N = 4;
const FAULTS = FaultModel.byzantine(N);
const CUT = [1, 2, 3, 4];

const toValue = (input: Uint8Array): Value => Value.of(input, digestOf);
const ifWellFormed = <Parsed extends { readonly wellFormed: boolean }>(
  parsed: Parsed | null,
): Parsed | null => (parsed?.wellFormed ? parsed : null);

const evidence = vectorsIn("agreement/pbft/vectors.json")
  .map((input) => decodeFrame(input, digestOf).message)
  .filter((message) => message instanceof Certificate)
  .filter((certificate) => decodeStatements(certificate) !== null);
const change = { epoch: 1, serial: 2, description: bytes(9), required: [DIGEST] };
const approved = { change, digest: DIGEST, approvals: [] };

/** The parsers of this target. */
export const PARSERS: Parsers = {
  batch: canonical(
    (input) => {
      const value = toValue(input);
      return input.length > 0 && isWellFormedBatch(value, digestOf) ? requestsOf(value, digestOf) : null;
    },
    (requests) => encodeBatch(requests, digestOf).bytes,
    vectorsIn("wire/vectors/batches.json"),
  ),
  "DQBFT's order": lenient(
    (input) => ifWellFormed(orderListOf(toValue(input))),
    ({ entries }) => encodeOrderValue(entries, digestOf).bytes,
    [encodeOrderValue([{ type: "reference", instance: 1, seq: 7 }], digestOf).bytes],
  ),
  "Prime's matrix": lenient(
    (input) => matrixOf(toValue(input), FAULTS),
    ({ rows }) => encodeMatrix(rows, FAULTS, digestOf).bytes,
    [encodeMatrix([], FAULTS, digestOf).bytes],
  ),
  "RCC's filler": canonical(
    (input) => (input.length > 0 ? ifWellFormed(fillerOf(toValue(input))) : null),
    ({ rounds, moves }) => encodeFiller(rounds, moves, digestOf).bytes,
    [encodeFiller(3, [], digestOf).bytes],
  ),
  "PBFT's evidence": lenient(
    (aggregate) => decodeStatements(new Certificate({ ...(evidence[0] as Certificate), aggregate })),
    encodeStatements,
    evidence.map(({ aggregate }) => aggregate),
  ),
  "DQBFT's part": canonical((input) => dqbft.decodePart(input, N), dqbft.encodePart, [
    { executed: 9, cut: CUT },
  ]),
  "RCC's part": canonical((input) => rcc.decodePart(input, N), rcc.encodePart, [
    { executed: 9, cut: CUT, rounds: CUT },
  ]),
  "Prime's part": canonical(prime.decodePart, prime.encodePart, [{ seq: 9, eligible: CUT }]),
  "HotStuff's part": canonical(hotstuff.decodePart, hotstuff.encodePart, [
    { view: 3, seq: 9, digest: DIGEST },
  ]),
  "a single log's part": canonical(single.decodePart, single.encodePart, [9]),
  roster: canonical(decodeRoster, encodeRoster, [GENESIS_ROSTER]),
  handover: canonical((input) => decodeHandover(input, digestOf), encodeHandover, [
    { slot: 64, state: DIGEST, approved, aggregate: bytes(48) },
  ]),
  "signers of a certificate": canonical(
    (input) => decodeBitmap(input, 13),
    (signers) => encodeBitmap(signers, 13),
    [[0, 5, 12]],
  ),
};
