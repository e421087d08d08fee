import type { Parsers } from "./parser.ts";

/** A group of parsers that one run of the fuzzer covers. */
export interface Target {
  readonly name: string;
  /** Imports the parsers. A run instruments only the code that its target imports. */
  load(): Promise<{ readonly PARSERS: Parsers }>;
}

/** All targets of `npm run fuzz`. */
export const TARGETS: readonly Target[] = [
  { name: "peer-messages", load: () => import("./targets/peer-messages.ts") },
  { name: "peer-values", load: () => import("./targets/peer-values.ts") },
  { name: "client-messages", load: () => import("./targets/client-messages.ts") },
  { name: "reads", load: () => import("./targets/reads.ts") },
  { name: "links", load: () => import("./targets/links.ts") },
  { name: "operations", load: () => import("./targets/operations.ts") },
  { name: "key-value", load: () => import("./targets/key-value.ts") },
  { name: "state-tree", load: () => import("./targets/state-tree.ts") },
  { name: "storage", load: () => import("./targets/storage.ts") },
  { name: "exports", load: () => import("./targets/exports.ts") },
  { name: "documents", load: () => import("./targets/documents.ts") },
  { name: "sealed", load: () => import("./targets/sealed.ts") },
  { name: "signer", load: () => import("./targets/signer.ts") },
  { name: "grpc", load: () => import("./targets/grpc.ts") },
  { name: "http", load: () => import("./targets/http.ts") },
  { name: "texts", load: () => import("./targets/texts.ts") },
  { name: "settings", load: () => import("./targets/settings.ts") },
  { name: "cells", load: () => import("./targets/cells.ts") },
  { name: "patterns", load: () => import("./targets/patterns.ts") },
];
