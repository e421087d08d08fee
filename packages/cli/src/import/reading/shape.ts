import type { JsonSchema } from "@destiny/core/service/values/standard-schema";

const ALL_TYPES = ["string", "number", "boolean", "null", "object", "array"];
/** Ends a schema that refers to itself. */
const DEPTH_MAX = 8;

/** The keywords of JSON Schema that decide how a cell is read. */
interface Keywords {
  readonly $ref?: string;
  readonly anyOf?: readonly Keywords[];
  readonly oneOf?: readonly Keywords[];
  readonly allOf?: readonly Keywords[];
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly format?: string;
  readonly pattern?: string;
  readonly properties?: Readonly<Record<string, Keywords>>;
  readonly additionalProperties?: Keywords | boolean;
  readonly required?: readonly string[];
  readonly items?: Keywords | boolean;
  readonly prefixItems?: unknown;
  readonly minItems?: number;
  readonly maxItems?: number;
}

/** What a JSON Schema allows at one place of a value, over all its alternatives. */
export class Shape {
  readonly types: ReadonlySet<string>;
  readonly isRequired: boolean;
  readonly #root: JsonSchema;
  readonly #choices: readonly Keywords[];

  constructor(root: JsonSchema, schemas: readonly unknown[] = [root], isRequired = true) {
    this.#root = root;
    this.#choices = schemas.flatMap((schema) => this.#choicesOf(Object(schema), 0));
    this.types = new Set(this.#choices.flatMap(typesOf));
    this.isRequired = isRequired;
  }

  /** The keywords of the one alternative that has this type; undefined if there are none or several. */
  only(type: string): Keywords | undefined {
    const found = this.#ofType(type);
    return found.length === 1 ? found[0] : undefined;
  }

  /** Whether an alternative states this type. A schema such as `z.coerce.date()` allows all types, and states none. */
  states(type: string): boolean {
    return this.#ofType(type).some((choice) => typesOf(choice) !== ALL_TYPES);
  }

  /** Whether the value may be null or absent. */
  get mayLack(): boolean {
    return !this.isRequired || this.states("null");
  }

  get memberNames(): string[] {
    return [...new Set(this.#choices.flatMap(({ properties = {} }) => Object.keys(properties)))];
  }

  /** Undefined if the schema would drop or refuse such a member. */
  member(name: string): Shape | undefined {
    const objects = this.#ofType("object");
    const schemas = objects.flatMap(({ properties, additionalProperties = properties === undefined }) =>
      properties && Object.hasOwn(properties, name) ? [properties[name]] : additionalProperties || [],
    );
    if (schemas.length === 0 || name === "__proto__") return undefined;
    const isRequired = objects.every(({ required }) => required?.includes(name));
    return new Shape(this.#root, schemas, isRequired);
  }

  /** The items, if the value must be a list and is no tuple. */
  get items(): Shape | undefined {
    const list = this.types.size === 1 ? this.only("array") : undefined;
    return list && list.prefixItems === undefined ? new Shape(this.#root, [list.items]) : undefined;
  }

  #ofType(type: string): Keywords[] {
    return this.#choices.filter((choice) => typesOf(choice).includes(type));
  }

  #choicesOf(schema: Keywords, depth: number): Keywords[] {
    if (depth > DEPTH_MAX) return [];
    const referred = schema.$ref
      ?.split("/")
      .slice(1)
      .reduce((parent, name) => Object(parent[name]), this.#root);
    const parts = referred ? [referred] : (schema.anyOf ?? schema.oneOf ?? schema.allOf);
    if (parts === undefined || schema.type !== undefined) return [schema];
    return parts.flatMap((part) => this.#choicesOf(part, depth + 1));
  }
}

function typesOf(schema: Keywords): readonly string[] {
  if (schema.type !== undefined) return [schema.type].flat();
  const values = "const" in schema ? [schema.const] : schema.enum;
  return values?.map((value) => (value === null ? "null" : typeof value)) ?? ALL_TYPES;
}
