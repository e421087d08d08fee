import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { RecordKeeper } from "@destiny/signer/connection/subsystem";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";
import { DataFile } from "../file/data-file.ts";
import { dataPath, METADATA_KEYS } from "../file/layout.ts";
import { openingError } from "../file/opening-errors.ts";
import type { SealedDatabase } from "../file/sealed-database.ts";
import type { KeptRun } from "./group-commit.ts";
import { accountAfter, decodeUnit, type Progress, type StoredAccount, type Unit } from "./unit.ts";

/**
 * The store's file is an old copy: the keeper (the signer's journal) shows that the replica has written more
 * than the file has.
 */
export class OldStore extends ConfigurationError {}

/**
 * The store's records in the keeper (the signer's journal): recent units that the store's file may lack. They
 * also show how far the store had been written, which exposes an old copy of the file.
 */
export class KeptTail {
  readonly #keeper: RecordKeeper;
  readonly #records: readonly KeptRecord[];

  private constructor(keeper: RecordKeeper, records: readonly KeptRecord[]) {
    this.#keeper = keeper;
    this.#records = records;
  }

  /** Reads the store's records from the keeper. Returns null if there is no keeper. */
  static async recall(keeper: RecordKeeper | undefined): Promise<KeptTail | null> {
    return keeper === undefined ? null : new KeptTail(keeper, await keeper.recall());
  }

  /** The newest run and position that the keeper knows. A store that replaces a lost one starts there. */
  get progress(): Progress {
    const { run = 0, position = 0 } = this.#records.at(-1) ?? {};
    return { run, position };
  }

  /**
   * Writes into the file the units that only the keeper has after a crash, and begins a new run. Both happen
   * in one transaction, so the operation can be repeated safely after another crash.
   * @throws ConfigurationError when the file is an old copy: it lacks units that the keeper has released
   */
  async takeOver(database: SealedDatabase, dir: string): Promise<KeptRun> {
    const account = database.readJson<StoredAccount>(METADATA_KEYS.account) as StoredAccount;
    const units = this.#missingFrom(account, dir);
    const run = Math.max(account.run ?? 0, this.progress.run) + 1;
    const after: StoredAccount = { ...accountAfter(account, units), run, position: 0 };
    const operations = units.flatMap((unit) => unit.operations);
    const file = new DataFile(dataPath(dir));
    try {
      const bytes = units.reduce((sum, unit) => sum + unit.bytes, 0);
      const all = [...operations, { key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(after)) }];
      await file.reserve(all.length, bytes, () => database.commit(all));
    } catch (error) {
      throw openingError(dataPath(dir), error);
    } finally {
      await file.close();
    }
    return { keeper: this.#keeper, run };
  }

  /**
   * The keeper's units that follow the file's position in the file's run. A gap in them, or a later run in
   * the keeper, means that the file is an old copy.
   */
  #missingFrom({ run = 0, position: stored = 0 }: StoredAccount, dir: string): Unit[] {
    const missing = this.#records.filter((record) => record.run === run && record.position > stored);
    const follow = missing.every(({ position }, index) => position === stored + 1 + index);
    if (follow && this.progress.run <= run) return missing.map(({ bytes }) => decodeUnit(bytes));
    throw new OldStore(
      `The store in ${dir} is an old copy: this replica wrote more after it was made, and the signer remembers. ` +
        "Move that folder aside, and the replica fetches what it needs from its peers.",
    );
  }
}
