import {
  BOOLEAN_SCHEMA,
  COUNT_SCHEMA,
  dataOperation,
  jsonBody,
  mapOperations,
  objectOf,
  type Part,
  type PathsAndSchemas,
  STRING_SCHEMA,
  schemaRef,
} from "./parts.ts";

/** With this before a path, the answer is a receipt. */
export const RECEIPTS_PATH = "/receipts";

/** The parameters that a call for a receipt refuses, or that have no effect on it. */
const UNUSED_PARAMETERS: readonly unknown[] = ["If-Match", "If-None-Match", "consistency", "token", "cursor"];
const RECEIPT_SCHEMA = objectOf({
  receipt: COUNT_SCHEMA,
  cluster: STRING_SCHEMA,
  caller: STRING_SCHEMA,
  kind: { type: "string", enum: ["command", "query"] },
  name: STRING_SCHEMA,
  args: {},
  outcome: objectOf({ ok: BOOLEAN_SCHEMA }, { value: {}, code: STRING_SCHEMA, message: STRING_SCHEMA }),
  time: COUNT_SCHEMA,
  seq: COUNT_SCHEMA,
  operation: STRING_SCHEMA,
  reply: { type: "object" },
});

/** Whether a path, or a template of paths, can follow {@link RECEIPTS_PATH}. */
export function hasReceipts(path: string): boolean {
  return /^\/((call|kv)\/|(kv|txn)$)/.test(path);
}

/** Adds to each operation that can have a receipt a second operation, which answers with that receipt. */
export function withReceiptPaths({ paths, schemas }: PathsAndSchemas): PathsAndSchemas {
  const responses = {
    200: jsonBody("The receipt, also of a call that was refused: see outcome.ok.", schemaRef("Receipt")),
  };
  const ids = Object.values(paths).flatMap((item) =>
    Object.values(item as Part).map((each) => (each as Part)["operationId"]),
  );
  const unusedId = (id: string): string => (ids.includes(id) ? unusedId(`${id}_`) : id);
  const added = Object.entries(paths)
    .filter(([path]) => hasReceipts(path))
    .map(([path, item]) => [
      `${RECEIPTS_PATH}${path}`,
      mapOperations(withUsedParameters(item as Part), ({ operationId, summary, responses: _, ...rest }) =>
        dataOperation(
          unusedId(`${operationId}WithReceipt`),
          `${summary}, with a receipt`,
          responses,
          withUsedParameters(rest),
        ),
      ),
    ]);
  return {
    paths: { ...paths, ...Object.fromEntries(added) },
    schemas: { ...schemas, Receipt: RECEIPT_SCHEMA },
  };
}

function withUsedParameters(part: Part): Part {
  const parameters = part["parameters"] as readonly Part[] | undefined;
  return { ...part, parameters: parameters?.filter(({ name }) => !UNUSED_PARAMETERS.includes(name)) };
}
