import { decodeJson, type Json } from "./canonical-json.ts";
import { DetailedError, type RefusalDetails } from "./failure-details.ts";
import { freezeClass } from "./freeze-class.ts";
import { countSize } from "./function-guard.ts";
import { encodeData } from "./plain-data.ts";
import { applySchema, checkSchema, type StandardSchema } from "./standard-schema.ts";
import { SIZE_STEPS } from "./work.ts";

/** Limits on a refusal. The replicas keep it in the client's reply. */
const REFUSAL_LIMITS = {
  /** The maximum length of a code. */
  codeLengthMax: 64,
  /** The maximum size of the data as JSON: 4 KiB. */
  dataBytesMax: 4096,
} as const;

/**
 * What a command or query throws or returns in order to refuse a call with a code and data. The call changes
 * nothing.
 */
export class Refusal extends DetailedError {
  override readonly name = "Refusal";
  readonly refusal: RefusalDetails;

  /** For the functions that {@link refusal} makes. */
  constructor(details: RefusalDetails, message: string) {
    super(message, { refusal: details });
    this.refusal = details;
  }
}

freezeClass(Refusal);

/** What a service's description needs of a {@link RefusalKind}. */
export interface DeclaredRefusal {
  readonly code: string;
  readonly schema: StandardSchema | undefined;
}

/**
 * One reason for which a service refuses calls. Services call it to make a refusal, and clients test errors
 * with `is`.
 */
export interface RefusalKind<Input, Output = Input> extends DeclaredRefusal {
  /**
   * Makes a refusal. The message is the code unless one is given. Throws if the data is not plain, too large,
   * or does not fit the schema.
   */
  (data: Input, message?: string): Refusal;
  /** Whether an error is a refusal with this code. */
  is(error: unknown): error is Error & { readonly refusal: RefusalDetails<Output> };
}

/**
 * Declares a reason for refusing calls: `const soldOut = refusal<{ left: number }>("SOLD_OUT")`, then
 * `throw soldOut({ left })`.
 */
export function refusal<Data = void>(
  code: string,
): RefusalKind<Data, undefined extends Data ? Exclude<Data, void> | null : Data>;
/** Declares a reason for refusing calls, whose data a schema checks and describes. */
export function refusal<Input, Output>(
  code: string,
  schema: StandardSchema<Input, Output>,
): RefusalKind<Input, Output>;
export function refusal(code: string, schema?: StandardSchema): RefusalKind<unknown> {
  const { codeLengthMax } = REFUSAL_LIMITS;
  if (typeof code !== "string" || !/^[\w.-]+$/.test(code) || code.length > codeLengthMax) {
    throw new TypeError(
      `the code of a refusal must have 1 to ${codeLengthMax} letters, digits, dots, hyphens or underscores, such as "SOLD_OUT"`,
    );
  }
  if (schema !== undefined) checkSchema(schema, "the second argument of refusal()");
  const make = (data: unknown, message: string = code): Refusal =>
    new Refusal({ code, data: checkedData(`refusal ${code}`, schema, data) }, message);
  const is = (error: unknown): boolean => Object(error).refusal?.code === code;
  return Object.assign(make, { code, schema, is }) as RefusalKind<unknown>;
}

/** A copy of the data, which may be a part of the state that the refusal is about to undo. */
function checkedData(subject: string, schema: StandardSchema | undefined, data: unknown): Json {
  countSize(SIZE_STEPS.refusal);
  const encode = (value: unknown): Uint8Array => encodeData(value, ["refusal", "data"]);
  const copy = data === undefined ? data : decodeJson(encode(data));
  const bytes = encode((schema === undefined ? copy : applySchema(schema, copy, subject)) ?? null);
  // The data is decoded twice, and encoded once more.
  countSize(4 * SIZE_STEPS.writtenByte * bytes.length);
  const { dataBytesMax } = REFUSAL_LIMITS;
  if (bytes.length <= dataBytesMax) return decodeJson(bytes);
  throw new Error(`${subject}: the data has ${bytes.length} bytes, and may have ${dataBytesMax}`);
}

/**
 * Returns the member `refusals` of a definition. Throws a TypeError unless it lists results of
 * {@link refusal}.
 */
export function checkRefusals(refusals: unknown = []): readonly DeclaredRefusal[] {
  if (Array.isArray(refusals) && refusals.every((each) => typeof each?.is === "function")) return refusals;
  throw new TypeError("refusals must be a list of what refusal() returns, such as [soldOut]");
}
