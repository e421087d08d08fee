// What connections carry besides messages: frames, greetings, notices, flow control and the headers of relays.
import assert from "node:assert/strict";
import { decodeEpochNotice, encodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { decodeNotice, encodeNotice } from "@destiny/core/wire/clients/client-link";
import * as relays from "@destiny/core/wire/clients/relayed";
import * as hellos from "@destiny/core/wire/clients/signed-hello";
import { encodeFrames, FrameParser, HEADER_BYTES } from "@destiny/core/wire/frame-parser";
import { ChunkAssembler } from "@destiny/node/transport/mesh/chunk-assembler";
import * as flow from "@destiny/node/transport/mesh/flow-frames";
import { decodeHello, encodeHello, MESH_VERSION } from "@destiny/node/transport/mesh/hello";
import { assertSameBytes, canonical, chunksOf, decoder, lenient, streamsOf } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, vector } from "../samples.ts";

const FRAME_BYTES_MAX = 1_024;

/** The frames of a stream are those that were written, however the stream is cut. */
function readFrames(input: Uint8Array): Uint8Array[] {
  const framesOf = (chunks: readonly Uint8Array[]): Uint8Array[] => {
    const frames: Uint8Array[] = [];
    const parser = new FrameParser(FRAME_BYTES_MAX, (frame) => frames.push(new Uint8Array(frame)));
    for (const chunk of chunks) parser.push(chunk);
    return frames;
  };
  const frames = framesOf(chunksOf(input));
  assert.deepEqual(frames, framesOf([input.subarray(1)]));
  const written = encodeFrames(frames);
  assertSameBytes(written, input.subarray(1, 1 + written.length));
  return frames;
}

/** Assembles a stream in which each chunk follows its flow frame. No assembled frame exceeds the limit. */
function readChunks(input: Uint8Array): Uint8Array | null {
  const frames = readFrames(input);
  const assembler = new ChunkAssembler(FRAME_BYTES_MAX);
  let whole: Uint8Array | null = null;
  for (let at = 0; at + 1 < frames.length; at += 2) {
    const start = flow.decodeFlowFrame(frames[at] as Uint8Array);
    const chunk = frames[at + 1] as Uint8Array;
    if (!("restBytes" in start && assembler.accepts(chunk, start.restBytes))) return null;
    whole = assembler.add(chunk, start.restBytes);
    assert.ok((whole?.length ?? 0) <= FRAME_BYTES_MAX);
  }
  return whole;
}

const bodyOf = (frame: Uint8Array): Uint8Array => frame.subarray(HEADER_BYTES);
const chunkStart = (restBytes: number): Uint8Array =>
  flow.encodeChunkStart({ lane: 1, bytes: 5, restBytes, waitingBytes: 9, asksForAck: true });
const notice = { client: DIGEST, latest: 7, assigns: true };
const queue = { wait: 5_000, batchBytes: 4_096, isProgressing: true };

/** The parsers of this target. */
export const PARSERS: Parsers = {
  frames: { samples: streamsOf(encodeFrames([bytes(3), bytes(40)])), errors: [], parse: readFrames },
  chunks: decoder(readChunks, streamsOf(encodeFrames([chunkStart(5), bytes(5), chunkStart(0), bytes(5)]))),
  "flow frame": decoder(flow.decodeFlowFrame, [
    chunkStart(0),
    flow.encodeAck({ chunks: 2, arrivedAt: 9, heldMicros: 3, isBusy: true }),
    flow.encodeKeeping({ keptIndex: 1 }),
  ]),
  "replica's hello": {
    ...canonical(decodeHello, encodeHello, [{ version: MESH_VERSION, cluster: DIGEST, replica: 2 }]),
    errors: [],
  },
  "signed hello": canonical(
    (input) => (hellos.isSignedHello(input) ? hellos.decodeSignedHello(input) : null),
    hellos.encodeSignedHello,
    [vector("user-certificates", "hello"), { cluster: DIGEST, client: DIGEST, signature: bytes(64) }],
  ),
  challenge: canonical(
    hellos.decodeChallenge,
    ({ binding, signedHello }) => hellos.encodeChallenge(binding, signedHello),
    [{ binding: DIGEST, signedHello: bytes(4) }],
  ),
  notice: lenient(decodeNotice, (value) => encodeNotice(value), [
    encodeNotice(notice),
    { ...notice, queue, moveTo: 2, lacks: [DIGEST], passed: [DIGEST], uploadWait: 3_000 },
  ]),
  "epoch notice": canonical(decodeEpochNotice, ({ epoch, handover }) => encodeEpochNotice(epoch, handover), [
    { epoch: 2, handover: bytes(9) },
  ]),
  "relayed frame": canonical(relays.decodeRelayed, (relayed) => bodyOf(relays.encodeRelayed(relayed)), [
    { replica: 1, message: bytes(4) },
  ]),
  "relay's heartbeat": decoder(
    (input) => relays.epochOfHeartbeat(relays.decodeRelayed(input)),
    [relays.encodeHeartbeat(), relays.encodeHeartbeat(3)].map(bodyOf),
  ),
  "broken link": decoder(relays.decodeBroken, [relays.encodeBroken("the replica has gone")]),
};
