// The documents in JSON that clients and operators get from others: descriptions of clusters, proofs and versions.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as descriptions from "@destiny/client/cluster-description";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { readEpochPage, writeEpochPage } from "@destiny/client/epochs/epoch-page";
import { describeCall } from "@destiny/client/evidence/receipt-contents";
import { replyFromJson, replyToJson } from "@destiny/client/proofs/reply-json";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { ShapeError } from "@destiny/core/kernel/json-shape";
import { encodePutCommand } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { decodeOutcome, encodeOutcome } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { DecodeError } from "@destiny/core/wire/reader";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { decodeDescription, encodeDescription } from "@destiny/node/genesis/description";
import { identityOf } from "@destiny/node/genesis/genesis";
import { parseGenesis, parseIdentity } from "@destiny/node/genesis/read-genesis";
import { decodeVersion, encodeVersion } from "@destiny/runtime/program/version-file/version-file";
import { decodePrepared, encodePrepared } from "@destiny/runtime/upgrades/approval/prepared-versions";
import { ofJson, textual } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, PACKAGES, vector } from "../samples.ts";

const genesis = parseGenesis(
  JSON.parse(readFileSync(join(PACKAGES, "node/src/genesis/second-release.json"), "utf8")),
);
const outcome = decodeOutcome(vector("user-certificates", "a stamped outcome"));
const reply = { client: DIGEST, timestamp: 1, seq: 2, entry: 0, outcomes: [outcome] };
const proof = { root: DIGEST, aggregate: bytes(48), index: 0, count: 2, path: [DIGEST] };
const vouches = { bundle: DIGEST, index: 0, form: 0, members: bytes(9), signature: bytes(64) };
const address = { host: "replica.invalid", port: 1 };
const report: MachineReport = {
  hostKey: "00",
  role: "member",
  epoch: 1,
  serial: 2,
  pending: { change: "00", digest: "00", ready: ["00"], readmitted: [] },
  unready: null,
  failure: null,
  fetched: null,
  isStable: true,
  engine: { version: "1", featureLevel: 9 },
  services: [{ name: "bank", version: "1" }],
  signers: [null],
  standbyKey: null,
  addresses: [{ mesh: address, client: address, http: null, status: null }],
};
const program = { path: "/app/service.cjs", content: "module.exports = {};", exports: [], imports: {} };

/** The parsers of this target. */
export const PARSERS: Parsers = {
  genesis: ofJson(parseGenesis, [ConfigurationError], [genesis]),
  identity: { samples: [identityOf(genesis)], errors: [ConfigurationError], parse: parseIdentity },
  "next epoch": {
    samples: [
      encodeDescription({
        ...genesis,
        epoch: 1,
        identity: "00".repeat(32),
        administrators: { threshold: 1, keys: [genesis.replicas[0]?.hostKey ?? ""] },
      }),
    ],
    errors: [ConfigurationError],
    parse: decodeDescription,
  },
  "client.json": ofJson(
    descriptions.parseClusterDescription,
    [descriptions.ClusterDescriptionError],
    [descriptions.clusterDescriptionToJson(describeCluster(genesis))],
  ),
  "page of epochs": textual(
    readEpochPage,
    [DecodeError],
    [writeEpochPage({ identity: bytes(9), handovers: () => [bytes(4)], report: () => report }, 0)],
  ),
  "reply in a proof": ofJson(
    replyFromJson,
    [ShapeError],
    [replyToJson({ ...reply, proof }), replyToJson({ ...reply, proof: null, vouches })],
  ),
  "result in a proof": {
    samples: [encodeOutcome(outcome)],
    errors: [ShapeError],
    parse: (result) => replyFromJson({ ...replyToJson({ ...reply, proof }), results: [toHex(result)] }),
  },
  "prepared versions": textual(
    decodePrepared,
    [],
    [encodePrepared([{ service: { name: "bank", version: "1" }, programDigest: toHex(DIGEST) }])],
  ),
  "call in a receipt": {
    samples: [
      encodeOperation(OperationKind.Command, encodeJson(["pay", 5])),
      encodePutCommand("a", bytes(2)),
    ],
    errors: [],
    parse: (operation) => describeCall(operation, outcome),
  },
  "version file": textual(
    (text) => decodeVersion(text, "the file"),
    [ConfigurationError],
    [encodeVersion({ name: "bank", version: "1" }, [program])],
  ),
};
