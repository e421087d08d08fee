// What operators type and the files that they write: sizes, times, addresses, URLs and tables.
import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { parseListenAddress } from "@destiny/cli/gateway/listen-address";
import { timeArgument } from "@destiny/cli/reading/time-argument";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex } from "@destiny/core/wire/hex";
import { readCertificates, readPrivateKey, toPem } from "@destiny/gateway/http/pem-files";
import { TrustedProxies } from "@destiny/gateway/http/trusted-proxies";
import { readPostgresUrl } from "@destiny/operator/mirror/postgres-url";
import { formatAddress, parseAddress } from "@destiny/signer/connection/address";
import { parseJson } from "@destiny/system/files/read-json";
import { readSize } from "@destiny/system/files/read-size";
import { decodeText } from "@destiny/system/files/read-text";
import { isNetwork, sourceOf } from "@destiny/system/network/source";
import { parseWanCsv, parseWanJson } from "@destiny/system/wan/wan-file";
import { InvalidArgumentError } from "commander";
import { textual } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes } from "../samples.ts";

const BANDWIDTH = { interfaceMbps: 1_000, pairMbps: 500, pairRttMs: 10, exponent: 1, floorMbps: 10 };
const WAN = { regions: ["a"], rttMs: [[1]], bandwidth: BANDWIDTH };

function readAddress(text: string): unknown {
  const address = parseAddress(text);
  assert.deepEqual(parseAddress(formatAddress(address)), address);
  return address;
}

function readWholeSize(text: string): number | null {
  const size = readSize(text).bytes;
  if (Number.isNaN(size)) return null;
  assert.ok(size >= 0 && size === Math.round(size));
  return size;
}

/** Node takes every network that the flag's check accepts. */
function readNetwork(text: string): unknown {
  return isNetwork(text) ? [new TrustedProxies([text]), sourceOf(text.split("/")[0] as string)] : null;
}

/** The product reads PEM only from files. */
function readPem(input: Uint8Array): unknown {
  using folder = mkdtempDisposableSync(join(tmpdir(), "destiny-fuzz-"));
  const path = join(folder.path, "file.pem");
  writeFileSync(path, input);
  return Buffer.from(input).includes("KEY")
    ? readPrivateKey("--key", path)
    : readCertificates("--cert", path);
}

/** An Ed25519 key in PKCS #8. */
const PRIVATE_KEY = Buffer.concat([fromHex("302e020100300506032b657004220420"), bytes(32)]);

/** The parsers of this target. */
export const PARSERS: Parsers = {
  size: textual(readWholeSize, [], ["1.5 GiB", "1000000", "2e3 kB"]),
  time: textual(timeArgument, [InvalidArgumentError], ["2027-03-01", "2027-03-01T14:30:00.5+01:00"]),
  address: textual(readAddress, [ConfigurationError], ["signer.invalid:7000", "[2001:db8::1]:7000"]),
  "address to listen on": textual(parseListenAddress, [InvalidArgumentError], ["*:80", "[::1]:0"]),
  network: textual(readNetwork, [], ["192.0.2.0/24", "2001:db8::/32", "::ffff:192.0.2.1"]),
  "PostgreSQL URL": textual(
    readPostgresUrl,
    [ConfigurationError],
    ["postgres://ada:p%40ss@a.invalid:5432/db?sslmode=require&options=-c+a%3Db"],
  ),
  "text file": {
    samples: [Buffer.from("é\r\n"), Buffer.from("\ufeffé\r\n")],
    errors: [ConfigurationError],
    parse: (input) => decodeText(input, "the file"),
  },
  PEM: {
    samples: [toPem("PRIVATE KEY", PRIVATE_KEY), `${rootCertificates[0]}`].map((text) => Buffer.from(text)),
    errors: [ConfigurationError],
    parse: readPem,
  },
  "JSON file": textual((text) => parseJson(text, "the file"), [ConfigurationError], ['{\n "a": [1, "b"]\n}']),
  "regions in JSON": textual(
    (text) => parseWanJson(text, "a.json"),
    [ConfigurationError],
    [JSON.stringify(WAN)],
  ),
  "regions in CSV": textual(
    (text) => parseWanCsv(text, "a.csv", BANDWIDTH),
    [ConfigurationError],
    [",a,b\na,1,20\nb,20,1\n", ';"a";b\r\na;1,5;20\r\nb;20;1\r\n'],
  ),
};
