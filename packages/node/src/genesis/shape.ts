import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { COMPOSITIONS } from "@destiny/core/own/definition";
import type { Parameters } from "@destiny/core/parameters";
import { UNRECORDED_VERSION_LEVEL } from "@destiny/core/parameters";
import { RESTORE_TIME } from "@destiny/core/replica/execution/restore-numbers";
import { QUOTA_LIMITS } from "@destiny/core/replica/state/quota/quota-limits";
import { KEPT_BYTES_MAX } from "@destiny/core/replica/state/retention/kept-replies";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { LIMITS } from "@destiny/core/wire/limits";
import { ADMINISTRATORS_MAX } from "@destiny/core/wire/members/approval";
import { KEY_BYTES } from "@destiny/crypto/bls/backend";
import type { SchemeKeys } from "@destiny/crypto/certificates/keys";
import { LIST_SIGNERS_MAX } from "@destiny/crypto/certificates/list";
import { SHARE_BYTES } from "@destiny/crypto/certificates/scheme";
import { PUBLIC_KEY_BYTES } from "@destiny/crypto/signatures/ed25519";
import { z } from "zod";
import { ANYONE, accessShape } from "./access-rules.ts";
import {
  GENESIS_FORMAT,
  type Genesis,
  type GenesisReplica,
  HISTORY_READERS,
  type HostPort,
} from "./genesis.ts";

const COUNTER_MAX = 2 ** 48 - 1;
const EPOCH_NUMBER_MAX = 2 ** 32 - 1;
const MEMBER_NUMBER_MAX = 65_535;
const WINDOW_SLOTS_MAX = 65_536;
const HOUR_MICROS = 3_600_000_000;
const CLIENTS_MAX = 10_000_000;
const PEM_LENGTH_MAX = 8_192;

/** The schema of a whole number in a range. */
export function whole(min: number, max: number): z.ZodInt {
  const says = `must be a whole number from ${min} to ${max}`;
  return z.int(says).min(min, says).max(max, says);
}

/** The schema of a lower-case hex string that encodes exactly `bytes` bytes. */
export function hexOf(bytes: number): z.ZodType<string> {
  return z
    .string(`must be ${bytes} bytes in lower-case hex`)
    .regex(new RegExp(`^[0-9a-f]{${2 * bytes}}$`), `must be ${bytes} bytes in lower-case hex`);
}

/** The schema of a public sealing key. It does not verify the checksum. */
export const recipientShape: z.ZodType<string> = z
  .string()
  .regex(/^age1[02-9ac-hj-np-z]{58}$/, "must be an X25519 recipient of age: age1 and 58 more characters");

const hostShape: z.ZodType<string> = z
  .string()
  .regex(/^[A-Za-z0-9_.:-]{1,253}$/, "must be a DNS name or an IP address");

/** An address that others dial. */
export const hostPort: z.ZodType<HostPort> = z.strictObject({ host: hostShape, port: whole(1, 65_535) });

/** An address to listen on; port 0 takes any free one. */
export const listenAddress: z.ZodType<HostPort> = z.strictObject({ host: hostShape, port: whole(0, 65_535) });

const parametersShape: z.ZodType<Parameters> = z.strictObject({
  disseminationWindow: whole(2, WINDOW_SLOTS_MAX),
  orderWindow: whole(2, WINDOW_SLOTS_MAX),
  checkpointPeriod: whole(1, WINDOW_SLOTS_MAX),
  checkpointBytes: whole(1, 2 ** 40).optional(),
  orderEntriesMax: whole(1, LIMITS.evidenceMax),
  referencesPerInstanceMax: whole(1, LIMITS.evidenceMax),
  assignmentsMax: whole(0, LIMITS.evidenceMax),
  optimisticMax: whole(0, WINDOW_SLOTS_MAX),
  ordering: z.enum(["optimistic", "pessimistic"], "must be optimistic or pessimistic"),
  orderBatchDelay: whole(0, HOUR_MICROS),
  batchDelay: whole(0, HOUR_MICROS),
  // A batch includes the request that crosses `batchBytes`, and must still fit into `batchBytesMax`.
  batchBytes: whole(1, LIMITS.batchBytesMax - LIMITS.requestBytesMax),
  pullDelay: whole(1_000, HOUR_MICROS),
  statusPeriod: whole(1_000, HOUR_MICROS),
  suspicionDelay: whole(1_000, HOUR_MICROS),
  viewChangeDelay: whole(1_000, HOUR_MICROS),
  graceDelay: whole(1_000, HOUR_MICROS),
  probationSlots: whole(0, 65_536),
  probationCap: whole(0, 20),
  slowReplicas: whole(0, REPLICAS_MAX),
  reinstatementDelay: whole(1_000, HOUR_MICROS),
  pipeline: whole(1, 4_096),
  intakeBytesMax: whole(LIMITS.requestBytesMax, 2 ** 40),
  clientsMax: whole(1, CLIENTS_MAX),
  clockTolerance: whole(10_000, HOUR_MICROS).optional(),
  treeFrom: whole(0, COUNTER_MAX).optional(),
  eventsKept: whole(1, 2 ** 40).optional(),
  eventBytesKept: whole(1, 2 ** 40).optional(),
  quotaBytes: whole(1, COUNTER_MAX).optional(),
  historyBytesKept: whole(1, COUNTER_MAX).optional(),
  retention: z
    .strictObject({
      compacted: whole(0, COUNTER_MAX),
      events: whole(0, COUNTER_MAX),
      eventsAfter: whole(0, COUNTER_MAX),
      replies: whole(0, KEPT_BYTES_MAX),
      idempotency: whole(0, 2 * KEY_LIMITS.shareBytesMax),
      log: whole(0, COUNTER_MAX),
      audit: whole(0, COUNTER_MAX),
    })
    .partial()
    .optional(),
  shareBytes: whole(1, COUNTER_MAX).optional(),
  shares: z
    .record(hexOf(PUBLIC_KEY_BYTES), whole(1, COUNTER_MAX))
    .refine(
      (shares) => Object.keys(shares).length <= QUOTA_LIMITS.sharesMax,
      `may name at most ${QUOTA_LIMITS.sharesMax} clients`,
    )
    .optional(),
  featureLevel: whole(1, Number.MAX_SAFE_INTEGER)
    .max(
      NEWEST_FEATURE_LEVEL,
      `is above ${NEWEST_FEATURE_LEVEL}, the highest level of this version: install a newer Destiny`,
    )
    .optional(),
  versionLevel: whole(UNRECORDED_VERSION_LEVEL, NEWEST_FEATURE_LEVEL).optional(),
  serviceLevel: whole(3, 5).optional(),
  realmLevel: whole(6, NEWEST_FEATURE_LEVEL).optional(),
  repeatsInitial: z.boolean().optional(),
  sharedGlobals: z.boolean().optional(),
  limitsLevel: z.literal(7).optional(),
  storageLevel: z.literal(5).optional(),
  uncountedCollections: z.boolean().optional(),
  replies: z.enum(["proven", "plain"], "must be proven or plain").optional(),
} satisfies Record<keyof Parameters, z.ZodType>);

const multisigMemberShape = z.strictObject({ publicKey: hexOf(KEY_BYTES), proof: hexOf(SHARE_BYTES) });
const thresholdShape = whole(1, REPLICAS_MAX);

const schemeShape: z.ZodType<SchemeKeys> = z.discriminatedUnion("kind", [
  z.strictObject({
    kind: z.literal("threshold"),
    threshold: thresholdShape,
    groupKey: hexOf(KEY_BYTES),
    shareKeys: z.array(hexOf(KEY_BYTES)).max(REPLICAS_MAX),
  }),
  z.strictObject({
    kind: z.literal("multisig"),
    threshold: thresholdShape,
    members: z.array(multisigMemberShape).max(REPLICAS_MAX),
  }),
  z.strictObject({
    kind: z.literal("list"),
    threshold: thresholdShape,
    keys: z.array(hexOf(PUBLIC_KEY_BYTES)).max(LIST_SIGNERS_MAX),
  }),
]);

const ed25519KeyShape = hexOf(PUBLIC_KEY_BYTES);

const serviceTextShape = z
  .string()
  .regex(/^[^\p{Cc}\p{Cs}]{1,256}$/u, "must be 1 to 256 characters, none of them a control character");
/** A service's name and version. */
export const serviceId: z.ZodType<ServiceId> = z.strictObject({
  name: serviceTextShape,
  version: serviceTextShape,
});

type MachineFields = Omit<GenesisReplica, "id" | "member">;

/** The schemas of a member's addresses and keys. */
export const replicaShape: { readonly [Field in keyof MachineFields]: z.ZodType<MachineFields[Field]> } = {
  mesh: hostPort,
  client: hostPort,
  http: hostPort.nullable(),
  status: hostPort.nullable().default(null),
  certificate: z.strictObject({ fingerprint: hexOf(32), pem: z.string().max(PEM_LENGTH_MAX) }),
  hostKey: ed25519KeyShape,
  signer: z.strictObject({
    identityKey: ed25519KeyShape,
    bootEpoch: whole(0, COUNTER_MAX),
    external: z.literal(true, "must be true or absent").optional(),
  }),
  gatewayKey: ed25519KeyShape,
};

const genesisReplicaShape = z.strictObject({
  id: whole(0, REPLICAS_MAX - 1),
  member: whole(0, MEMBER_NUMBER_MAX).optional(),
  ...replicaShape,
});

const nameShapes = {
  names: z.record(ed25519KeyShape, z.string()).optional(),
  issuers: z.record(z.string(), ed25519KeyShape).optional(),
};

/** Validates each field of a genesis separately. {@link checkGenesis} checks consistency between fields. */
export const genesisShape: z.ZodType<Genesis> = z.strictObject({
  format: z.literal([1, GENESIS_FORMAT], "must be 1 or 2: a later program made this file"),
  identity: hexOf(32).optional(),
  epoch: whole(1, EPOCH_NUMBER_MAX).optional(),
  start: z
    .strictObject({
      slot: whole(1, COUNTER_MAX),
      state: hexOf(32),
      exportedFrom: hexOf(32).optional(),
      restoredAt: whole(RESTORE_TIME.min, RESTORE_TIME.max).optional(),
    })
    .optional(),
  administrators: z
    .strictObject({
      keys: z.array(ed25519KeyShape).max(ADMINISTRATORS_MAX),
      threshold: whole(1, ADMINISTRATORS_MAX),
    })
    .optional(),
  name: z.string().regex(/^[\x20-\x7e]{1,64}$/, "must be 1 to 64 printable ASCII characters"),
  protocol: z.string(),
  protocolFile: z
    .strictObject({
      digest: hexOf(32),
      compose: z.enum(COMPOSITIONS).optional(),
      faults: z.enum(["byzantine", "hybrid"]),
      fixed: z.strictObject({ n: whole(1, REPLICAS_MAX), c: whole(0, REPLICAS_MAX) }).optional(),
      replies: z.enum(["proven", "plain"]),
      fastPath: z.literal(true).optional(),
    })
    .optional(),
  parameters: parametersShape,
  service: serviceId.optional(),
  programDigest: hexOf(32).optional(),
  founding: z.custom<Json>().optional(),
  foundingDigest: hexOf(32).optional(),
  replicas: z.array(genesisReplicaShape).max(REPLICAS_MAX, `can be ${REPLICAS_MAX} at most`),
  schemes: z.strictObject({ commits: schemeShape, replies: schemeShape, fast: schemeShape.optional() }),
  admission: z.discriminatedUnion("type", [
    z.strictObject({
      type: z.literal("anyone"),
      removed: z.array(ed25519KeyShape).min(1).max(CLIENTS_MAX).optional(),
      ...nameShapes,
    }),
    z.strictObject({
      type: z.literal("list"),
      clients: z.array(ed25519KeyShape).max(CLIENTS_MAX),
      ...nameShapes,
    }),
  ]),
  history: z
    .strictObject({ readers: z.enum(HISTORY_READERS), auditors: z.array(ed25519KeyShape) })
    .optional(),
  auditorServers: z.record(ed25519KeyShape, z.int().min(0)).optional(),
  organisations: z
    .array(
      z.strictObject({
        name: z.string(),
        replicas: z.array(whole(0, MEMBER_NUMBER_MAX)),
        keys: z.array(ed25519KeyShape),
      }),
    )
    .optional(),
  sealingKeys: z.array(z.strictObject({ organisation: z.string(), recipient: recipientShape })).optional(),
  access: accessShape(
    z.union([z.literal(ANYONE), ed25519KeyShape], `must be a public key or "${ANYONE}"`),
  ).optional(),
});
