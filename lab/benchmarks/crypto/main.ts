import { randomBytes } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { invariant, present } from "@destiny/core/kernel/invariant";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import {
  dealThreshold,
  generateListKey,
  generateMultisigKey,
  openScheme,
  openShareSigner,
  type SchemeKeys,
} from "@destiny/crypto/certificates/keys";
import { LIST_SIGNERS_MAX } from "@destiny/crypto/certificates/list";
import type {
  CertificateScheme,
  CertifiedStatement,
  Share,
  ShareSigner,
} from "@destiny/crypto/certificates/scheme";
import { type Ed25519, openEd25519, type Signed } from "@destiny/crypto/signatures/ed25519";
import { withPreparedKeys } from "@destiny/crypto/signatures/prepared-keys";
import { nodePrimitives, sodiumPrimitives } from "@destiny/crypto/signatures/primitives";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { openThreads } from "@destiny/node/host/setup/open-threads";

// `npm run bench -- crypto` compares the kinds of certificate for these pairs of n and threshold, and measures
// Ed25519. Times are 10th percentiles in microseconds, which approximate the cost on an idle core.

const SIZES: readonly (readonly [number, number])[] = [
  [3, 2],
  [5, 3],
  [7, 4],
  [19, 10],
  [49, 25],
  [97, 49],
];
/** Number of concurrent jobs in the "batched" columns. */
const BATCH = 32;

interface Group {
  readonly scheme: CertificateScheme;
  readonly signers: readonly ShareSigner[];
}

type Row = Record<string, string | number>;

async function makeGroup(
  backend: BlsBackend,
  kind: SchemeKeys["kind"],
  n: number,
  threshold: number,
): Promise<Group> {
  const queue = new CheckQueue(backend, 1);
  if (kind === "threshold") {
    const { keys, secrets } = dealThreshold(backend, n, threshold, randomBytes);
    const signers = secrets.map((secret) => openShareSigner(backend, kind, secret));
    return { scheme: await openScheme(backend, queue, keys), signers };
  }
  if (kind === "list") {
    const pairs = Array.from({ length: n }, () => generateListKey(randomBytes));
    const keys = { kind, threshold, keys: pairs.map(({ publicKey }) => publicKey) };
    const signers = pairs.map(({ secret }) => openShareSigner(backend, kind, secret));
    return { scheme: await openScheme(backend, queue, keys), signers };
  }
  const made = Array.from({ length: n }, () => generateMultisigKey(backend, randomBytes));
  const keys: SchemeKeys = { kind, threshold, members: made.map(({ member }) => member) };
  const signers = made.map(({ secret }) => openShareSigner(backend, kind, secret));
  return { scheme: await openScheme(backend, queue, keys), signers };
}

/** Shares of as many randomly chosen signers as the threshold asks for. */
function sharesOf({ scheme, signers }: Group, statement: Uint8Array): Share[] {
  const order = signers.map((_, signer) => ({ signer, key: Math.random() })).sort((a, b) => a.key - b.key);
  return order.slice(0, scheme.threshold).map(({ signer }) => {
    return { signer, share: present(signers[signer], "a signer").signSync(statement) };
  });
}

/** Tenth percentile of the time per job, in microseconds. One call of `run` performs `each` jobs. */
async function time(rounds: number, each: number, run: (round: number) => unknown): Promise<number> {
  const micros: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const start = process.hrtime.bigint();
    await run(round);
    micros.push(Number(process.hrtime.bigint() - start) / 1000 / each);
  }
  micros.sort((a, b) => a - b);
  return Math.round(present(micros[Math.floor(micros.length / 10)], "a round"));
}

async function measure(group: Group, rounds: number): Promise<Row> {
  const { scheme } = group;
  const jobs = Array.from({ length: BATCH }, () => randomBytes(64)).map((statement) => {
    return { statement, shares: sharesOf(group, statement) };
  });
  const job = (i: number): (typeof jobs)[number] => present(jobs[i % BATCH], "a job");
  const claims: CertifiedStatement[] = [];
  for (const { statement, shares } of jobs) {
    const { certificate } = await scheme.combine(statement, shares);
    claims.push({ statement, certificate: present(certificate, "a certificate") });
  }
  const claim = (i: number): CertifiedStatement => present(claims[i % BATCH], "a claim");
  const spoil = (i: number): Share[] => {
    const [first, ...rest] = job(i).shares;
    return [
      { signer: present(first, "a share").signer, share: present(job(i + 1).shares[0], "a share").share },
      ...rest,
    ];
  };
  return {
    bytes: scheme.certificateBytes,
    "combine one": await time(rounds, 1, (i) => scheme.combine(job(i).statement, job(i).shares)),
    "combine, batched": await time(Math.ceil(rounds / 4), BATCH, () =>
      Promise.all(jobs.map(({ statement, shares }) => scheme.combine(statement, shares))),
    ),
    "verify one": await time(rounds, 1, (i) => scheme.verify([claim(i)])),
    "verify, batched": await time(Math.ceil(rounds / 4), BATCH, () => scheme.verify(claims)),
    "find a culprit": await time(Math.ceil(rounds / 4), 1, (i) => scheme.combine(job(i).statement, spoil(i))),
  };
}

async function certificates(backend: BlsBackend): Promise<Row[]> {
  const rows: Row[] = [];
  const rounds = backend.name === "native" ? 40 : 3;
  const sizes = backend.name === "native" ? SIZES : SIZES.slice(0, 3);
  for (const [n, threshold] of sizes) {
    for (const kind of ["threshold", "multisig", "list"] as const) {
      if (kind === "list" && n > LIST_SIGNERS_MAX) continue;
      const group = await makeGroup(backend, kind, n, threshold);
      rows.push({ "n / t": `${n} / ${threshold}`, kind, ...(await measure(group, rounds)) });
    }
  }
  return rows;
}

/** The longest that one turn of the event loop took while `work` was under way, in microseconds. */
async function longestTurn(work: Promise<unknown>): Promise<number> {
  let running = true;
  let longest = 0;
  const ended = work.then(() => {
    running = false;
  });
  for (let last = process.hrtime.bigint(); running;) {
    await nextTurn();
    const now = process.hrtime.bigint();
    longest = Math.max(longest, Number(now - last) / 1000);
    last = now;
  }
  await ended;
  return Math.round(longest);
}

/** Measures Ed25519 verification with a precomputed table for the key ("known") and without ("new"). */
async function signatures(): Promise<Row[]> {
  const unprepared = openEd25519(sodiumPrimitives() ?? nodePrimitives());
  return [...(await verifications(openEd25519(), "known")), ...(await verifications(unprepared, "new"))];
}

async function verifications(ed25519: Ed25519, keyIs: string): Promise<Row[]> {
  const key = ed25519.keyFromSeed(randomBytes(32));
  const rows: Row[] = [];
  // A thread always uses tables.
  for (const threaded of keyIs === "known" ? [false, true] : [false]) {
    const threads = openThreads(threaded ? 2 : 1, (error) => process.stderr.write(`${error.message}\n`));
    const verifier = new SignatureVerifier(ed25519, threads);
    for (const count of [1, 8, 64, 256]) {
      const items = Array.from({ length: count }, (): Signed => {
        const message = randomBytes(100);
        return { publicKey: key.publicKey, message, signature: key.sign(message) };
      });
      await verifier.verifyMany(items);
      const each = await time(9, count, () => verifier.verifyMany(items));
      const longest = await longestTurn(Promise.resolve(verifier.verifyMany(items)));
      rows.push({
        library: ed25519.library,
        key: keyIs,
        threaded: String(threaded),
        count,
        each,
        "longest turn": longest,
      });
    }
    await threads.close();
  }
  return rows;
}

/** The processor time of a verification when so many keys take turns: in their first four turns, and afterwards. */
function manyKeys(keys: number): Row {
  const ed25519 = openEd25519(withPreparedKeys(sodiumPrimitives() ?? nodePrimitives()));
  const items = Array.from({ length: keys }, (): Signed => {
    const { publicKey, sign } = ed25519.keyFromSeed(randomBytes(32));
    const message = randomBytes(100);
    return { publicKey, message, signature: sign(message) };
  });
  const microsOf = (turns: number): number => {
    const before = process.cpuUsage();
    for (let turn = 0; turn < turns; turn += 1) invariant(items.every(ed25519.verify), "good signatures");
    const { user, system } = process.cpuUsage(before);
    return Math.round((user + system) / (turns * keys));
  };
  return { keys, "first four uses": microsOf(4), "later uses": microsOf(Math.ceil(20_000 / keys)) };
}

function table(rows: readonly Row[]): string {
  const names = Object.keys(rows[0] ?? {});
  const line = (cells: readonly (string | number)[]): string => `| ${cells.join(" | ")} |`;
  const body = rows.map((row) => line(names.map((name) => row[name] ?? "")));
  return [line(names), line(names.map(() => "---")), ...body].join("\n");
}

const backend = openBls((text) => process.stderr.write(`${text}\n`));
const signing = openShareSigner(backend, "multisig", `${"00".repeat(31)}05`);
const share = await time(40, 1, async () => signing.signSync(randomBytes(64)));
process.stdout.write(`BLS back end: ${backend.name}. One share: ${share} us.\n\n`);
process.stdout.write(`${table(await certificates(backend))}\n\n${table(await signatures())}\n`);
process.stdout.write(`\n${table([256, 2_000, 20_000].map(manyKeys))}\n`);
await backend.close();
