import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { toHex } from "@destiny/core/wire/hex";
import { createClientKey, readReplicaKey } from "@destiny/node/configuration/key-files";
import { type MemberCard, readMemberCard, signCard } from "@destiny/node/configuration/member-card";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { type AssemblyPlan, assembleCluster } from "@destiny/operator/founding/assemble";
import { createFounder, type FounderPlan } from "@destiny/operator/founding/create-founder";
import { type SignerCard, signSignerCard } from "@destiny/signer/card";
import { NODE_CRYPTOGRAPHY, type SignerCryptography } from "@destiny/signer/cryptography";

/**
 * A temporary folder with founders whose replicas never run. A founder's folder also serves as the path of
 * its card.
 */
export class FoundingBed {
  readonly folder: string = mkdtempSync(join(tmpdir(), "destiny-founding-"));
  #paths = 0;

  /** A path that is not taken. */
  fresh(): string {
    this.#paths += 1;
    return join(this.folder, `p${this.#paths}`);
  }

  /** The id of a new key. */
  newId(): string {
    return createClientKey(this.fresh());
  }

  async founder(plan: Partial<FounderPlan> = {}): Promise<string> {
    const directory = this.fresh();
    await createFounder({ directory, host: `host-${this.#paths}.example.org`, ...plan });
    return directory;
  }

  founders(n: number, planOf: (i: number) => Partial<FounderPlan> = () => ({})): Promise<string[]> {
    return Promise.all(Array.from({ length: n }, (_, i) => this.founder(planOf(i))));
  }

  async assemble(cards: readonly string[], plan: Partial<AssemblyPlan> = {}): Promise<Genesis> {
    const admission = plan.from ? undefined : [];
    return (await assembleCluster({ cards, directory: this.fresh(), admission, ...plan })).genesis;
  }

  /** The path of a founder's card with other fields, which that founder has signed. */
  resigned(founder: string, fields: Partial<MemberCard>): string {
    const path = this.fresh();
    const { hostSeed } = readReplicaKey(join(founder, "replica.key"));
    writeFileSync(path, JSON.stringify(signCard({ ...cardOf(founder), ...fields }, hostSeed)));
    return path;
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** The card in a machine's folder. */
export function cardOf(folder: string): MemberCard {
  return readMemberCard(join(folder, "member.json"));
}

/** The card of an external signer that does not exist. */
export function drawSignerCard(
  scheme: SignerCard["scheme"] = "list",
  cryptography: SignerCryptography = NODE_CRYPTOGRAPHY,
): SignerCard {
  const identity = cryptography.openIdentity(toHex(randomBytes(32)));
  const share = cryptography.openShareKey(scheme, cryptography.drawShareSecret(scheme));
  const keys = {
    scheme,
    bootEpoch: randomBytes(4).readUInt32BE(),
    identityKey: toHex(identity.publicKey),
    shareKey: toHex(share.publicKey),
  };
  const place = { address: { host: "signer.example.org", port: 7_400 }, certificate: toHex(randomBytes(32)) };
  return signSignerCard({ format: 1, tier: "T2", ...place, ...keys }, identity, share);
}

/** The content of every file below a folder, by its relative path, with one character for each byte. */
export function filesIn(folder: string): Map<string, string> {
  const names = (readdirSync(folder, { recursive: true }) as string[]).sort();
  const files = names.filter((name) => statSync(join(folder, name)).isFile());
  return new Map(files.map((name) => [name, readFileSync(join(folder, name), "latin1")]));
}
