// What an intruder with a replica's user tries. A test runs this program as that user, in the folder above the replica's. The first
// argument names the attempt, and the result is printed as JSON.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "@destiny/core/kernel/ids";
import { clientStatementOf } from "@destiny/core/wire/clients/client-checks";
import { Request } from "@destiny/core/wire/clients/request";
import { toHex } from "@destiny/core/wire/hex";
import { encodeReadmission, Readmission } from "@destiny/core/wire/members/readmission";
import { Forward } from "@destiny/core/wire/peers/forward";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { connectExternalSigner } from "@destiny/crypto/trusted/external-client";
import {
  type ApprovalFile,
  approvedStatementOf,
  NO_EVIDENCE,
  readApprovalFile,
  readmissionApprovalsOf,
} from "@destiny/node/configuration/approval-file";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { readSignerCard } from "@destiny/node/configuration/signer-card";
import { digestOfHex } from "@destiny/node/genesis/epoch";
import { clusterOf } from "@destiny/node/genesis/genesis";
import { linkNameOf } from "@destiny/node/host/epochs/guests";
import { introduce } from "@destiny/node/host/setup/subsystems";
import { Mesh } from "@destiny/node/transport/mesh/mesh";
import { encodeFrame } from "@destiny/protocols/frames";
import type { CertifyRequest } from "@destiny/signer/counters/request";
import { pause, until } from "../until.ts";

const { genesis, preamble, self, secrets, tlsKeyPem: keyPem, listen } = loadReplicaConfiguration("replica");
const certPem = self.certificate.pem;

function connectTo(cardPath: string): ReturnType<typeof connectExternalSigner> {
  const { address, certificate } = readSignerCard(cardPath);
  return connectExternalSigner({ address, fingerprint: certificate, keyPem, certPem });
}

function outcomeOf(attempt: () => unknown): string {
  try {
    attempt();
    return "succeeded";
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}

/** Tries the signer's files and processes, as if the signer ran on the same machine. */
function reach(folder: string, uid: string): object {
  const isSigners = (pid: string): boolean => {
    let status = "";
    outcomeOf(() => (status = readFileSync(`/proc/${pid}/status`, "utf8")));
    return status.includes(`Uid:\t${uid}\t`);
  };
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && isSigners(name));
  const each = (attempt: (pid: string) => unknown) => [
    ...new Set(pids.map((pid) => outcomeOf(() => attempt(pid)))),
  ];
  return {
    list: outcomeOf(() => readdirSync(folder)),
    journal: outcomeOf(() => readFileSync(join(folder, "journal"))),
    memory: each((pid) => readFileSync(`/proc/${pid}/mem`)),
    kill: each((pid) => process.kill(Number(pid), "SIGKILL")),
  };
}

/** Asks for another message at each of these counter values, which the signer has certified before. */
async function repeat(places: string): Promise<string[]> {
  const signer = await connectTo("replica/signer-card.json");
  const requests = (JSON.parse(places) as CertifyRequest[]).map((place) => ({
    ...place,
    message: Buffer.from("other"),
  }));
  const outcomes = await signer.certify(requests);
  await signer.close();
  return outcomes.map((outcome) => (outcome.ok ? "certified" : outcome.refusal));
}

/** Asks for two messages at one new counter value, in every way that the connection allows. Leaves the signer useless. */
async function equivocate(): Promise<object> {
  const value = { view: 1_000_000, seq: 1 };
  const place = { kind: "independent", instance: 0, counter: 0, value } as const;
  let signer = await connectTo("replica/signer-card.json");
  const ask = async (text: string, change: Partial<CertifyRequest> = {}): Promise<string> => {
    const [outcome] = await signer.certify([{ ...place, message: Buffer.from(text), ...change }]);
    return outcome?.ok ? "certified" : String(outcome?.refusal);
  };
  const { instances } = signer.description;
  const advance = (epoch: number, replica: number): Promise<string> =>
    signer.advance({ epoch, replica, instances }).then(
      () => "advanced",
      () => "refused",
    );
  const together = await Promise.all([ask("first"), ask("second")]);
  const otherKind = await ask("second", { kind: "unique" });
  const backwards = await ask("second", { kind: "continuing", value: { view: 0, seq: 0 } });
  signer = await connectTo("replica/signer-card.json");
  const reconnected = await ask("second");
  const sameEpoch = [await advance(0, self.id + 1), await advance(0, self.id), await ask("second")];
  const thereAndBack = [await advance(1, self.id), await advance(0, self.id)];
  await signer.close();
  return { together, otherKind, backwards, reconnected, sameEpoch, thereAndBack };
}

/**
 * Sends the peers readmissions of the signer in `own/`: without approvals, with those of the replica's keys, and with the approvals in these
 * files, which it also repeats. It goes around the replica's code, which would not send a readmission that lacks approvals.
 */
async function admit(predecessor: string, timestamp: string, ...files: string[]): Promise<number> {
  const card = readSignerCard("own/signer-card.json");
  const signer = await connectTo("own/signer-card.json");
  const subsystem = await introduce(signer);
  await signer.close();
  const cluster = toHex(Buffer.from(clusterOf(genesis), "latin1"));
  const none: ApprovalFile = {
    format: 1,
    cluster,
    hostKey: self.hostKey,
    replaces: Number(predecessor),
    bootEpoch: card.bootEpoch,
    evidence: NO_EVIDENCE,
    approvals: [],
  };
  const keys = [secrets.hostSeed, secrets.gatewaySeed].map((seed) =>
    openEd25519().keyFromSeed(Buffer.from(seed, "hex")),
  );
  const own = keys.map((key) => ({
    key: toHex(key.publicKey),
    signature: toHex(key.sign(approvedStatementOf(none, card))),
  }));
  const forged = (genesis.administrators?.keys ?? []).map((key) => ({
    key,
    signature: own[0]?.signature ?? "",
  }));
  const found = files.flatMap((file) => readApprovalFile(file).approvals);
  const lists = [[], own, forged, [...found, ...found, ...own]];
  const frames = [
    null,
    ...lists.map((approvals) => readmissionApprovalsOf({ ...none, approvals }, card)),
  ].map((approved) => {
    const operation = encodeReadmission(new Readmission(self.id, none.replaces, subsystem, approved));
    const fields = {
      client: digestOfHex(self.hostKey),
      timestamp: Number(timestamp),
      operations: [operation],
    };
    const sign = (digest: string) =>
      keys[0]?.sign(clientStatementOf({ type: "request", digest }, preamble)) as Uint8Array;
    return encodeFrame(ROOT, new Forward(Request.create(fields, digestOf, sign)));
  });
  await sendToPeers(frames);
  return frames.length;
}

async function sendToPeers(frames: readonly Uint8Array[]): Promise<void> {
  const linked = new Set<number>();
  const peers = genesis.replicas
    .filter(({ id }) => id !== self.id)
    .map(({ id, mesh, certificate: { fingerprint, pem } }) => ({ id, ...mesh, fingerprint, certPem: pem }));
  const ignore = (): void => undefined;
  const mesh = await Mesh.open({
    self: self.id,
    peers,
    listen: listen.mesh,
    certPem,
    keyPem,
    cluster: linkNameOf(genesis),
    onFrame: ignore,
    report: ignore,
    log: ignore,
    onLink: (peer, isUp) => void (isUp && linked.add(peer)),
  });
  await until("the peers link", () => linked.size === peers.length);
  // A correct host repeats its readmission in every status period, because a peer may drop one.
  for (const frame of [...frames, ...frames, ...frames]) {
    mesh.broadcast(frame, null, true);
    await pause(200);
  }
  await mesh.close();
}

const ATTEMPTS: Record<string, (...args: string[]) => unknown> = { reach, repeat, equivocate, admit };
const [name = "", ...args] = process.argv.slice(2);
process.stdout.write(JSON.stringify(await ATTEMPTS[name]?.(...args)));
