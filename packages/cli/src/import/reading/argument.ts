import { plainValueIn, type SealedPlace } from "@destiny/core/service/values/declared/sealed-places";
import type { JsonSchema } from "@destiny/core/service/values/standard-schema";
import { fromJSONSchema, type ZodType } from "zod";
import { UsageError } from "../../output/failure.ts";
import { Shape } from "./shape.ts";

interface Issue {
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/** How a command takes rows: one, a list, or an object whose only member is a list of objects. */
export class Argument {
  readonly row: Shape;
  /** The most rows of one call. */
  readonly rowsMax: number;
  readonly #schema: JsonSchema;
  /** The members that lead to the list; undefined if the command takes one row. */
  readonly #listPath: readonly string[] | undefined;
  readonly #sealed: readonly SealedPlace[] | undefined;
  #validator: ZodType | undefined;

  constructor(schema: JsonSchema, sealed?: readonly SealedPlace[]) {
    this.#sealed = sealed;
    const whole = new Shape(schema);
    const [name, ...others] = whole.memberNames;
    const member = name !== undefined && others.length === 0 ? whole.member(name) : undefined;
    const list = member?.items?.memberNames.length ? member : whole;
    const { minItems = 0, maxItems = Number.POSITIVE_INFINITY } = list.only("array") ?? {};
    if (list.items && minItems > 1)
      throw new UsageError(
        "the command must also take a list of one row, so that a refused row can be found",
      );
    this.#schema = schema;
    this.#listPath = list.items && whole.memberNames;
    this.row = list.items ?? whole;
    this.rowsMax = list.items ? Math.max(1, maxItems) : 1;
  }

  /** The argument as JSON, for rows that are JSON. */
  jsonOf(rows: readonly string[]): string {
    const wrap = (list: string, name: string): string => `{${JSON.stringify(name)}:${list}}`;
    return this.#listPath?.reduce(wrap, `[${rows.join()}]`) ?? rows.join();
  }

  /** What the schema has against a row. */
  issuesOf(row: unknown): Issue[] {
    this.#validator ??= validatorOf(this.#schema);
    const argument = this.#argumentOf(row);
    const depth = this.#listPath === undefined ? 0 : this.#listPath.length + 1;
    return (this.#validator.safeParse(argument).error?.issues ?? []).map(({ code, path, message }) => ({
      path: path.slice(depth),
      message: code === "invalid_format" ? this.#formatMessage(path.slice(depth), message) : message,
    }));
  }

  /** Why a row must not be sent, even if its other members are left to the service. */
  plainValueOf(row: unknown): string | undefined {
    return this.#sealed && plainValueIn(this.#sealed, this.#argumentOf(row));
  }

  #argumentOf(row: unknown): unknown {
    return this.#listPath?.reduce<unknown>((list, name) => ({ [name]: list }), [row]) ?? row;
  }

  #formatMessage(path: Issue["path"], otherwise: string): string {
    const shape = path.reduce<Shape | undefined>((parent, name) => parent?.member(String(name)), this.row);
    const format = shape?.only("string")?.format;
    return format === undefined ? otherwise : `the value does not have the format "${format}"`;
  }
}

function validatorOf(schema: JsonSchema): ZodType {
  // Most formats have options that only their pattern shows, such as whether a time may have an offset.
  const withoutFormats = JSON.stringify(schema, (key, value) =>
    key === "format" && typeof value === "string" && value !== "date" ? undefined : value,
  );
  try {
    return fromJSONSchema(JSON.parse(withoutFormats));
  } catch (error) {
    throw new UsageError(
      `only the service can apply this schema (${(error as Error).message}): give --types-only`,
    );
  }
}
