import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { SpawnedSigner } from "@destiny/crypto/trusted/spawn";
import type { StoreCosts } from "@destiny/experiments/calibrate/modern-profile";
import { Store } from "@destiny/node/store/store";
import { signerMicros, withSigner } from "./signer-probe.ts";
import { cpuMicrosEach, restedMicros } from "./timing.ts";

const SMALL_BYTES = 200;
const LARGE_BYTES = 106_000;
const SMALL_RECORDS = 4_000;
const LONE_RECORDS = 1_000;
const LARGE_RECORDS = 400;
/** How many records become durable together, as under load. */
const GROUP = 8;
const RETIRED_EVERY = 128;

/**
 * Measures a record's processor time, and the wait until it is durable. As in a replica, the signer's journal
 * takes the record first.
 */
export function storeCosts(): Promise<StoreCosts> {
  return withSigner(async (signer, folder) => {
    const failed = (failure: Error): never => {
      throw failure;
    };
    const dir = join(folder, "data");
    mkdirSync(dir);
    const store = await Store.open({
      ...{ dir, cluster: "c".repeat(32), replica: 0, failed },
      historyBytesMax: 64 * 1024 * 1024,
    });
    try {
      return await measure(new Log(store, signer));
    } finally {
      await store.close();
    }
  });
}

async function measure(log: Log): Promise<StoreCosts> {
  // Warms up, so that the runtime has compiled the code and the files have begun to grow.
  await log.inGroups(SMALL_BYTES, SMALL_RECORDS);
  await log.inGroups(LARGE_BYTES, LARGE_RECORDS / 4);
  const large = await log.inGroups(LARGE_BYTES, LARGE_RECORDS);
  const small = await log.inGroups(SMALL_BYTES, SMALL_RECORDS);
  const lone = await log.alone();
  const syncMicros = (Math.max(0, lone.cpu - small) * GROUP) / (GROUP - 1);
  return {
    micros: Math.max(0, small - syncMicros / GROUP),
    nanosPerByte: (Math.max(0, large - small) * 1_000) / (LARGE_BYTES - SMALL_BYTES),
    syncMicros,
    delayMicros: Math.max(0, lone.elapsed - lone.cpu),
  };
}

class Log {
  readonly #store: Store;
  readonly #signer: SpawnedSigner;
  #seq = 0;

  constructor(store: Store, signer: SpawnedSigner) {
    this.#store = store;
    this.#signer = signer;
  }

  /**
   * The processor microseconds of both processes for each record, when records come in groups without a
   * pause.
   */
  async inGroups(bytes: number, records: number): Promise<number> {
    const value = new Uint8Array(bytes);
    const before = signerMicros(this.#signer);
    const own = await cpuMicrosEach(records, async () => {
      for (let written = 0; written < records; written += GROUP) await this.#write(value, GROUP);
    });
    return own + (signerMicros(this.#signer) - before) / records;
  }

  /**
   * Like {@link inGroups}, for single small records. Also returns the microseconds until a record is durable.
   */
  async alone(): Promise<{ cpu: number; elapsed: number }> {
    const value = new Uint8Array(SMALL_BYTES);
    const before = signerMicros(this.#signer);
    const { cpu, elapsed } = await restedMicros(LONE_RECORDS, () => this.#write(value, 1));
    return { cpu: cpu + (signerMicros(this.#signer) - before) / LONE_RECORDS, elapsed };
  }

  async #write(value: Uint8Array, count: number): Promise<void> {
    for (let i = 0; i < count; i += 1) this.#append(value);
    await this.#store.whenDurable(this.#store.barrier());
  }

  #append(value: Uint8Array): void {
    this.#seq += 1;
    this.#store.append({ instance: 0, kind: 1, seq: this.#seq }, value);
    if (this.#seq % RETIRED_EVERY === 0)
      this.#store.retire([{ instance: 0, seq: this.#seq - RETIRED_EVERY }]);
  }
}
