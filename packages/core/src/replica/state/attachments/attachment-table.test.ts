import { hash } from "node:crypto";
import { putSample } from "@destiny/testkit/state/samples";
import { expect, test } from "vitest";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { present } from "../../../kernel/invariant.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../../state-tree/node-store.ts";
import { StateTree } from "../../../state-tree/state-tree.ts";
import { ATTACHMENT_LIMITS } from "../../../wire/attachments.ts";
import { AttachmentTable } from "./attachment-table.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const idOf = (number: number): string => `${number}`.padEnd(32);

test.each(["taken", "expired"] as const)(
  "a stored upload without an owner can be %s, and frees no place of its uploader's organisation",
  (state) => {
    const tree = new StateTree(new HotNodes(digestOf, new MemoryNodes()));
    // Destiny 0.9.0 wrote these entries at feature level 8.
    putSample(tree, new URL("ownerless-upload.json", import.meta.url));
    const options = { self: 0, faults: FaultModel.hybrid(3), hostKeys: [], hash: digestOf };
    const table = new AttachmentTable({ ...options, ownerOf: () => "o".repeat(32) });
    table.open(tree);
    const upload = present(table.get("i".repeat(32)), "the stored upload");
    expect(upload).toMatchObject({ uploader: "a".repeat(32), size: 1_000, state: "announced" });
    const places = 4 * ATTACHMENT_LIMITS.uploadsMax;
    for (let number = 0; number < places; number += 1)
      table.announce({ id: idOf(number), size: 1, type: "text/plain" }, idOf(number), 5_000);

    table.advance(upload, state);

    expect(table.totals.uploads).toBe(places);
    expect(table.excessOf(upload.uploader, 1)).toContain(`the organisation has ${places} uploads`);
  },
);
