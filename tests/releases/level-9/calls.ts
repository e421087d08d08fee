// The calls of the recorded runs of services. Any edit changes the digests.
import type { Random } from "@destiny/core/kernel/random";
import { encodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { withVersion } from "@destiny/core/service/interface/version-tag";
import { encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { type Announcement, encodeAnnouncement } from "@destiny/core/wire/attachments";
import { toHex } from "@destiny/core/wire/hex";
import { keyOf } from "@destiny/testkit/time/stage";

/** Some of these are too large for the service. */
export const FILES: readonly Announcement[] = Array.from({ length: 10 }, (_, at) => ({
  id: keyOf(`file ${at}`),
  size: 1 + 100 * at,
  type: "application/pdf",
}));

function drawCommand(random: Random): [name: string, argument: Json] {
  const key = [`group ${random.below(5)}`, random.below(60)];
  const { id, size, type } = FILES[random.below(FILES.length)] as Announcement;
  const rare: [string, Json][] = [
    ["raise", key],
    ["remove", key],
    ["note", `note ${random.below(9)}`],
    ["compute", random.below(500)],
    ["later", [random.below(4_000), 1 + random.below(3)]],
    ["keep", { attachment: toHex(id), size, type }],
    ["erase", toHex(id)],
    ["remember", "word"],
    ["strain", 1 + random.below(30)],
    ["refuse", 7],
    ["crash", {}],
    ["offer", [key, "no number"]],
    ["close", 1],
    ["unknown", null],
  ];
  return rare[random.below(2 * rare.length)] ?? ["offer", [key, random.below(400) - 10]];
}

const bodyOf = (call: [string, Json], version: number): Uint8Array =>
  withVersion(encodeJson(call), `${version}`);
const commandOf = (call: [string, Json], version: number): Uint8Array =>
  encodeOperation(OperationKind.Command, bodyOf(call, version));

/** Removes the one entry that the market's third version cannot convert. */
export const CORRECTION: Uint8Array = commandOf(["remove", ["group 0", 3_400]], 2);

/** In the realm, these calls reach the limits of depth and of work. */
export function strainsOf(version: number): Uint8Array[] {
  return [2_500, 60_000].map((count) => commandOf(["strain", count], version));
}

/** A command, a query or an upload. Many of them fail. */
export function drawOperation(random: Random, clock: number, version: number): Uint8Array {
  if (random.chance(0.05)) return encodeAnnouncement(FILES[random.below(FILES.length)] as Announcement);
  if (random.chance(0.1))
    return encodeOperation(OperationKind.Query, bodyOf(["read", `group ${random.below(5)}`], version));
  const body = bodyOf(drawCommand(random), version);
  if (random.chance(0.9)) return encodeOperation(OperationKind.Command, body);
  const key = new Uint8Array(16).fill(random.below(30));
  return encodeKeyedCommand({
    key,
    fingerprint: key,
    former: [],
    keepSeconds: 5,
    notAfter: clock + 9_000,
    body,
  });
}
