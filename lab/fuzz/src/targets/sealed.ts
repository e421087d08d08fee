// The parts of a sealed file that the library for age does not read.
import assert from "node:assert/strict";
import { headerOf, labelIn } from "@destiny/client/sealed/age-file";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import { LABEL_STANZA, textOfLabel } from "@destiny/core/service/values/declared/sealed-value";
import { DecodeError } from "@destiny/core/wire/reader";
import { assertSameBytes } from "../codecs.ts";
import type { Parsers } from "../parser.ts";

const LABEL = {
  name: "price",
  entry: "7",
  writer: "acme",
  readers: [{ organisation: "birch", role: "buyer" }],
};
const FILE = `age-encryption.org/v1\n-> ${LABEL_STANZA}\nAAAA\n--- ${"A".repeat(43)}\ncontent`;

function readHeader(file: Uint8Array): Uint8Array | undefined {
  const header = headerOf(file);
  if (header !== undefined) assertSameBytes(header, file.subarray(0, header.length));
  return header;
}

/** An accepted label has one text, on which the file's key depends. */
function readLabel(body: Uint8Array): string {
  const textIn = (bytes: Uint8Array): string => textOfLabel(labelIn([{ args: [LABEL_STANZA], body: bytes }]));
  const text = textIn(body);
  assert.equal(textIn(Buffer.from(text)), text);
  return text;
}

/** The parsers of this target. */
export const PARSERS: Parsers = {
  header: { samples: [Buffer.from(FILE)], errors: [], parse: readHeader },
  label: {
    samples: [Buffer.from(textOfLabel(LABEL))],
    errors: [SealedError, SyntaxError, DecodeError],
    parse: readLabel,
  },
};
