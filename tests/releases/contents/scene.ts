// What the checks of all samples share. A sample's programs and its `contents.json` have no types.
import { createHash, randomBytes } from "node:crypto";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { type Connection, type ConnectOptions, connect, openIssuer } from "destiny";
import { PATIENCE_MILLIS, type Samples } from "../../support/releases/samples.ts";

// biome-ignore lint/suspicious/noExplicitAny: the data comes from JSON files and from JavaScript
export type Untyped = any;

/** How `expect.poll` waits for a cluster. */
export const POLLING = { timeout: PATIENCE_MILLIS, interval: 200 } as const;
const PATIENT = { timeoutMillis: PATIENCE_MILLIS, connectTimeoutMillis: PATIENCE_MILLIS } as const;

/** A running cluster that must hold the data of a sample. */
export class Scene implements AsyncDisposable {
  readonly samples: Samples;
  readonly directory: string;
  /** The cluster's entry in `contents.json`. */
  readonly sample: Untyped;
  /** What the cluster held, or else its export. */
  readonly state: Untyped;
  /** Whether the cluster was made of the export. Its cursors and revisions are then new. */
  readonly isRestored: boolean;
  readonly #name: string;
  readonly #connections: Connection[] = [];

  constructor(samples: Samples, name: string, directory: string, isRestored: boolean) {
    this.samples = samples;
    this.directory = directory;
    this.sample = samples.contents[name];
    this.state = isRestored ? this.sample.export : this.sample;
    this.isRestored = isRestored;
    this.#name = name;
  }

  /** Connects with a key among the samples; by default, with that of the original cluster's client. */
  connect(key = `${this.#name}/client.key`): Promise<Connection> {
    return this.#open({ key: this.samples.at(key) });
  }

  /** Connects a user with a new key and certificate, because the stored certificates expire. */
  async connectUser(
    issuerFile: string,
    subject: string,
    role: string,
    sealingKey?: string,
  ): Promise<Connection> {
    const { at } = this.samples;
    const key = randomBytes(32);
    const issuer = await openIssuer(at(issuerFile), `${this.directory}/client.json`, {
      timeoutMillis: PATIENCE_MILLIS,
    });
    const certificate = await issuer.certify({
      subject,
      key: publicKeyOf(key),
      roles: [role],
      validMillis: 3_600_000,
    });
    return this.#open({ key, certificate, ...(sealingKey && { sealingKey: at(sealingKey) }) });
  }

  /** The default export of a sample's program, for a client. */
  async definition(file: string): Promise<Untyped> {
    return (await this.samples.load(file)).default;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connections.map((db) => db.close()));
  }

  async #open(options: ConnectOptions): Promise<Connection> {
    const db = await connect(this.directory, { ...PATIENT, ...options });
    this.#connections.push(db);
    return db;
  }
}

/** SHA-256 in hex. */
export function hashOf(data: string | Uint8Array): string {
  return createHash("sha256").update(data).digest("hex");
}

/** The form in which `contents.json` has a long list. */
export function summaryOf(list: readonly unknown[]): { count: number; digest: string } {
  return { count: list.length, digest: hashOf(JSON.stringify(list)) };
}

/** The first `count` items of a stream, or all of them. */
export async function take(stream: AsyncIterable<Untyped>, count?: number): Promise<Untyped[]> {
  const all: Untyped[] = [];
  for await (const each of stream) if (all.push(each) === count) break;
  return all;
}

/** All entries that a service's query `page` lists. */
export async function entriesOf(service: Untyped, source: object = {}): Promise<Untyped[]> {
  const all: Untyped[] = [];
  for (let page: Untyped = { more: true }; page.more; all.push(...page.entries))
    page = await service.page({ limit: 500, ...source, after: page.next });
  return all;
}

/** Sorts entries as an index does, by the parts of their keys there. Null comes first. */
export function sorted(rows: readonly Untyped[], partsOf: (row: Untyped) => Untyped[]): Untyped[] {
  return rows.toSorted((one, other) => {
    const theirs = partsOf(other);
    const own = partsOf(one);
    const at = own.findIndex((part, index) => part !== theirs[index]);
    if (at < 0) return 0;
    return own[at] === null || (theirs[at] !== null && own[at] < theirs[at]) ? -1 : 1;
  });
}

/** Adds up a field of entries. */
export function sumOf(rows: readonly Untyped[], field: string): number {
  return rows.reduce((sum, [, value]) => sum + value[field], 0);
}
