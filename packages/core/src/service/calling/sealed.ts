import { checkOptionNames } from "../../kernel/options.ts";
import { InvalidArguments } from "../interface/service.ts";
import {
  type DeclaredSchema,
  type DeclaredValue,
  declaredSchema,
} from "../values/declared/declared-schema.ts";
import { fileStartOf } from "../values/declared/file-start.ts";
import {
  type ExpectedLabel,
  grantNameOf,
  isOversized,
  isSealed,
  mismatchOf,
  SEALED_LIMITS,
  type Sealed,
  type SealedGrant,
  type SealedReader,
  sealedJsonSchema,
} from "../values/declared/sealed-value.ts";
import { countSize } from "../values/function-guard.ts";
import { checkSchema, type StandardSchema } from "../values/standard-schema.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { noteChecked } from "./unchecked-labels.ts";

/** The schema of a sealed value, as {@link sealed} makes it. A writer seals `Input`, and a reader gets `Content`. */
export interface SealedSchema<Input = unknown, Content = Input> extends DeclaredSchema<Sealed<Content>> {
  readonly name: string;
  /** Writers and readers check the content with this schema. Replicas cannot. */
  readonly content: StandardSchema<Input, Content>;
  /** The most bytes of the content as JSON. */
  readonly maxBytes: number;
  /** The schema of what `db.grant` makes. */
  readonly grant: DeclaredSchema<SealedGrant>;
  /**
   * Fails the command with `BAD_ARGUMENT` unless the label of a value or of a grant is as expected. A command
   * that stores, emits or schedules a sealed argument without this check fails too.
   */
  require(value: SealedGrant, expected: ExpectedLabel): void;
  /** The value with a grant's readers. Fails the command unless a reader has made the grant for this entry. */
  addReaders(value: Sealed<Content>, grant: SealedGrant): Sealed<Content>;
  /** The readers that the writer has named, and then those who were added. */
  readersOf(value: Sealed<Content>): SealedReader[];
}

/**
 * Declares a value that only the organisations it names can read: `sealed("price", z.int())`. The result is a
 * schema for arguments, collections, results and events. A value is accepted and opened only under its name, so
 * give each field a name of its own, and keep it in later versions. `maxBytes` limits the content as JSON: 128 unless
 * given. Replicas refuse longer values, by which one writer could make a list too large to read.
 */
export function sealed<Input, Content>(
  name: string,
  content: StandardSchema<Input, Content>,
  options: { readonly maxBytes?: number } = {},
): SealedSchema<Input, Content> {
  countSize(SIZE_STEPS.definition);
  checkSealedName(name, "sealed");
  checkSchema(content, "the second argument of sealed()");
  checkOptionNames(options, { maxBytes: true }, (message) => new TypeError(`sealed(): ${message}`));
  const { paddedBytesMin, contentBytesMax } = SEALED_LIMITS;
  const { maxBytes = paddedBytesMin } = options;
  if (!Number.isInteger(maxBytes) || maxBytes < 1 || maxBytes > contentBytesMax)
    throw new TypeError(`maxBytes of sealed() must be a whole number from 1 to ${contentBytesMax}`);
  return {
    ...schemaOf<Sealed<Content>>(name, "db.seal", maxBytes, content),
    name,
    content,
    maxBytes,
    grant: grantSchemaOf(name, "db.grant"),
    // New functions, so that a service cannot keep anything on an object that outlives its modules.
    require: (value, expected) => requireLabel(value, expected),
    addReaders: (value, grant) => addReaders(value, grant),
    readersOf: (value) => readersOf(value),
  };
}

/** Throws a TypeError unless this can be the name in a label. */
export function checkSealedName(name: string, maker: string): void {
  if (typeof name !== "string" || !/^[\w .-]{1,64}$/.test(name))
    throw new TypeError(
      `the first argument of ${maker}() must be a name such as "price": up to 64 ASCII letters, digits, spaces and the signs . _ -`,
    );
}

/** The schema of the grants for what is sealed under this name. */
export function grantSchemaOf(name: string, maker: string): DeclaredSchema<SealedGrant> {
  return schemaOf(grantNameOf(name), maker);
}

function schemaOf<Value>(
  name: string,
  maker: string,
  maxBytes: number = SEALED_LIMITS.paddedBytesMin,
  content?: StandardSchema,
): DeclaredSchema<Value> {
  return declaredSchema({
    kind: "sealed",
    jsonSchema: sealedJsonSchema(name),
    sealed: { name, content, labelOf: (value) => value as Sealed },
    flawOf(value) {
      countSize(SIZE_STEPS.container);
      if (!isSealed(value)) return `expected a sealed ${name}, as ${maker} makes it`;
      if (value.name !== name) return `expected a sealed ${name}, not a sealed ${value.name}`;
      return isOversized(value, maxBytes)
        ? `the sealed ${name} may hold ${maxBytes} bytes, and is longer`
        : undefined;
    },
  });
}

type Labelled = Omit<Sealed, "sealed">;

/** Implements `require`. `label` is that of `value`. */
export function requireLabel(label: Labelled, expected: ExpectedLabel, value: object = label): void {
  const names = { entry: true, writer: true, readers: true } as const;
  checkOptionNames(expected, names, (message) => new TypeError(`require: ${message}`));
  const mismatch = mismatchOf(label, expected);
  if (mismatch !== undefined) throw new InvalidArguments(mismatch);
  noteChecked(value);
}

/** Implements `addReaders`. */
export function addReaders<Value extends Labelled>(value: Value, grant: SealedGrant): Value {
  const { name, entry, added = [] } = value;
  if (grant.name !== grantNameOf(name)) throw new InvalidArguments(`this is no grant for a sealed ${name}`);
  requireLabel(grant, { entry });
  if (!readersOf(value).some(({ organisation }) => organisation === grant.writer))
    throw new InvalidArguments(`${grant.writer} is no reader of this sealed ${name}, so it cannot add one`);
  const grants = isCallRunning ? newestOfEqual([...added, grant]) : [...added, grant];
  if (grants.length > SEALED_LIMITS.grantsMax)
    throw new InvalidArguments(`a sealed value can have ${SEALED_LIMITS.grantsMax} grants, and no more`);
  return { ...value, added: grants };
}

/** Grants are equal if they have the same writer and readers. Only the newest may be for a reader's present key. */
function newestOfEqual(grants: readonly SealedGrant[]): SealedGrant[] {
  const byLabel = new Map<string, SealedGrant>();
  for (const grant of grants) {
    const readers = new Set(
      grant.readers.map(({ organisation, role }) => JSON.stringify([organisation, role])),
    );
    const label = JSON.stringify([grant.writer, [...readers].sort((one, other) => (one < other ? -1 : 1))]);
    countSize(SIZE_STEPS.listedKey * (1 + grant.readers.length) + SIZE_STEPS.writtenByte * label.length);
    byLabel.set(label, grant);
  }
  return [...byLabel.values()];
}

/** Implements `readersOf`. */
export function readersOf(value: Labelled): SealedReader[] {
  return [value, ...(value.added ?? [])].flatMap(({ readers }) => readers.map((reader) => ({ ...reader })));
}

/**
 * Throws unless the caller has written each sealed value of an argument. A bidder could otherwise hand in a
 * copy of a rival's price.
 */
export function checkWriters(found: readonly DeclaredValue[], caller: { readonly callerName: string }): void {
  for (const { declaration, value } of found) {
    const label = declaration.sealed?.labelOf(value);
    if (label === undefined) continue;
    if (label.writer !== caller.callerName)
      throw new InvalidArguments(
        `the sealed ${label.name} names the writer ${label.writer}, but the caller is ${caller.callerName}`,
      );
    if ("added" in label)
      throw new InvalidArguments(`the sealed ${label.name} has grants, which only a command can add`);
    if (isCallRunning && declaration.sealed?.content) checkInnerLabel(value as Sealed);
  }
}

/** The program age ignores labels, but refuses a file in which the label was replaced. */
function checkInnerLabel(value: Sealed): void {
  const start = fileStartOf(value);
  countSize(SIZE_STEPS.labelDigit * start.length);
  if (!value.sealed.startsWith(start))
    throw new InvalidArguments(`the sealed ${value.name} has another label than its encrypted file`);
}

let isCallRunning = false;

/** Says whether a command or query is running. `initial` and `convert` compare no label with its file. */
export function setCallRunning(isRunning: boolean): void {
  isCallRunning = isRunning;
}

let isCallUndeclared = false;

/** Says whether a client's call is running whose own schema has found no sealed value. */
export function setCallUndeclared(isUndeclared: boolean): void {
  isCallUndeclared = isUndeclared;
}

/**
 * {@link checkWriters} for a function that another one calls. Clients see only the outer schema, and would send
 * a plain value for the inner one. So the call fails also with a sealed value, which the first test shows.
 */
export function checkInnerCall(
  found: readonly DeclaredValue[],
  caller: { readonly callerName: string },
): void {
  const name = found.find(({ declaration }) => declaration.sealed)?.declaration.sealed?.name;
  if (isCallUndeclared && name !== undefined)
    throw new InvalidArguments(
      `a wrapper hides the schema of the sealed ${name}, so clients cannot hold back a plain value: write command(schema, wrapper(run))`,
    );
  checkWriters(found, caller);
}
