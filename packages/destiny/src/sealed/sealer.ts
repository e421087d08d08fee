import { checkedLabel } from "@destiny/client/sealed/age-file";
import { toDisclosure } from "@destiny/client/sealed/disclosure";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import type { SealingAccess } from "@destiny/client/sealed/sealing-access";
import { openValue, sealGrant, sealValue } from "@destiny/client/sealed/values";
import { checkOptionNames } from "@destiny/core/kernel/options";
import type { SealedSchema } from "@destiny/core/service/calling/sealed";
import {
  type ExpectedLabel,
  isSealed,
  mismatchOf,
  type PublicKeys,
  type Sealed,
  type SealedGrant,
  type SealedLabel,
} from "@destiny/core/service/values/declared/sealed-value";
import { copyData, encodeData } from "@destiny/core/service/values/plain-data";
import { applySchema, isSchema } from "@destiny/core/service/values/standard-schema";
import { badArgument, DestinyError, hasCode, schemaError, toDestinyError } from "../errors.ts";
import { refusalOf } from "./call-refusals.ts";
import type { Opened, Sealing, SealOptions } from "./types.ts";

/** The length of the values whose outcomes `tryOpen` keeps: about 15,000 small ones. */
const KEPT_LENGTH_MAX = 16_000_000;
const RETRY_MILLIS = 5_000;
const NO_OPENER =
  "this connection cannot open sealed values: give connect the option sealingKey, or in a page sign in with openSignIn";

/** Seals and opens values for one connection. */
export class Sealer implements Sealing {
  #access: SealingAccess | undefined;
  readonly #kept = new Map<
    string,
    { readonly schema: object; readonly opened: Promise<Opened<unknown>>; until: number }
  >();
  #keptLength = 0;

  constructor(access: SealingAccess | undefined) {
    this.#access = access;
  }

  readonly seal: Sealing["seal"] = async (schema, content, options) => {
    checkUse("seal", schema, options);
    let copy: unknown;
    try {
      copy = copyData(content, ["content"]);
      applySchema(schema.content, copyData(copy, ["content"]), schema.name);
    } catch (error) {
      throw schemaError(error as Error);
    }
    const { length } = encodeData(copy, ["content"]);
    if (length > schema.maxBytes)
      throw badArgument(
        `the ${schema.name} has ${length} bytes as JSON, and maxBytes of sealed() allows ${schema.maxBytes}`,
      );
    return this.#write(sealValue, copy, schema, options);
  };

  readonly open: Sealing["open"] = async (schema, value, expected) => {
    checkUse("open", schema, expected);
    const { content } = await this.#read(checkLabel(schema, value, expected));
    try {
      return applySchema(
        schema.content,
        content,
        `the sealed ${schema.name} does not fit its schema`,
      ) as never;
    } catch (error) {
      throw new DestinyError("BAD_SEALED_VALUE", (error as Error).message);
    }
  };

  readonly tryOpen: Sealing["tryOpen"] = (schema, value, expected) => {
    checkUse("tryOpen", schema, expected);
    const key = JSON.stringify([schema.name, value, expected]);
    const known = this.#kept.get(key);
    if (known?.schema === schema && performance.now() < known.until) return known.opened as never;
    const opened: Promise<Opened<never>> = this.open(schema, value, expected).then(
      (content) => ({ status: "opened", value: content as never }),
      (error: Error) => {
        kept.until = performance.now() + RETRY_MILLIS;
        return { status: statusOf(error), message: error.message };
      },
    );
    const kept = { schema, opened, until: Number.POSITIVE_INFINITY };
    if (known === undefined) this.#makeRoom(key.length);
    this.#kept.set(key, kept);
    return opened;
  };

  readonly grant: Sealing["grant"] = async (schema, value, options) => {
    checkUse("grant", schema, options);
    const { fileKey } = await this.#read(checkLabel(schema, value, { entry: options.entry }));
    return this.#write(sealGrant, fileKey, schema, options);
  };

  readonly disclose: Sealing["disclose"] = async (value, receipt) => {
    const disclosure =
      isSealed(value) && toDisclosure(value, (await this.#read(value)).fileKey, Object(receipt));
    if (disclosure) return disclosure;
    throw badArgument(
      "disclose takes a sealed value, and the receipt of a successful call whose argument or result has that value",
    );
  };

  /** As `Connection.checkSealed`. */
  async check(name: string, argument: unknown): Promise<void> {
    const checks = await this.#use().checks?.(true).catch(rethrow);
    const refusal = checks && refusalOf(checks, [name, argument]);
    if (refusal !== undefined) throw refusal;
  }

  /** Forgets the keys and all that was opened. */
  close(): void {
    this.#access = undefined;
    this.#kept.clear();
  }

  #use(): SealingAccess {
    if (this.#access !== undefined) return this.#access;
    throw new DestinyError("CLOSED", "the connection is closed");
  }

  #read(value: Sealed): ReturnType<typeof openValue> {
    const { opener } = this.#use();
    if (opener === undefined) throw new DestinyError("NO_SEALING_KEY", NO_OPENER);
    return openValue(value, opener).catch(rethrow);
  }

  async #write<Content>(
    encrypt: (content: Content, label: SealedLabel, keys: PublicKeys) => Promise<SealedGrant>,
    content: Content,
    { name }: SealedSchema,
    { entry, readers }: SealOptions,
  ): Promise<SealedGrant> {
    const access = this.#use();
    try {
      const label = checkedLabel({ name, entry, readers, writer: await access.writer() });
      return await encrypt(content, label, await access.publicKeys(readers.map((each) => each.organisation)));
    } catch (error) {
      throw error instanceof SealedError && error.reason === "invalid"
        ? badArgument(error.message)
        : toDestinyError(error);
    }
  }

  #makeRoom(length: number): void {
    this.#keptLength += length;
    for (const oldest of this.#kept.keys()) {
      if (this.#keptLength <= KEPT_LENGTH_MAX) return;
      this.#kept.delete(oldest);
      this.#keptLength -= oldest.length;
    }
  }
}

function checkUse(method: keyof Sealing, schema: SealedSchema, options: { readonly entry: string }): void {
  if (!isSchema(schema?.content))
    throw badArgument(`the first argument of ${method} is the schema that sealed() made`);
  const names: Record<string, true> = { entry: true, readers: true };
  if (method === "open" || method === "tryOpen") names["writer"] = true;
  checkOptionNames(options, names, (message) => badArgument(`${method}: ${message}`));
  if (typeof options?.entry !== "string")
    throw badArgument(
      `${method} needs the option entry: a text that says what the value belongs to, such as an id`,
    );
}

function checkLabel({ name }: SealedSchema, value: unknown, expected: ExpectedLabel): Sealed {
  const flaw =
    isSealed(value) && value.name === name ? mismatchOf(value, expected) : `this is no sealed ${name}`;
  if (flaw === undefined) return value as Sealed;
  throw new DestinyError("BAD_SEALED_VALUE", flaw);
}

function statusOf(error: unknown): "forbidden" | "invalid" | "unavailable" {
  if (hasCode(error, "FORBIDDEN")) return "forbidden";
  return hasCode(error, "BAD_SEALED_VALUE") ? "invalid" : "unavailable";
}

function rethrow(error: unknown): never {
  throw toDestinyError(error);
}
