import { expect, test } from "vitest";
import { isGroupOurs } from "./own-group.ts";

const UNNAMED = 2_000_123_456;
const accounts = {
  groups: "root:x:0:\nnode:x:1000:node\nstaff:x:50:node,eve\nshared:x:60:\n",
  users:
    "root:x:0:0:root:/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\neve:x:1001:60::/home/eve:/bin/sh\n",
};
const ours = [1_000, 50, 60, UNNAMED];

test.each([
  ["of this user alone", 1_000, true],
  ["without a name, as an fsGroup has", UNNAMED, true],
  ["with another member", 50, false],
  ["that another user starts in", 60, false],
  ["of others", 0, false],
])("a group %s may read a secret: %#", (_, gid, may) => {
  expect(isGroupOurs(gid, accounts, 1_000, ours)).toBe(may);
});
