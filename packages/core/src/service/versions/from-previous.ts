import type { Answer, Arguments } from "../calling/call-types.ts";
import type { OldSealed } from "./transition.ts";

/** The types of one version's functions and events. */
export interface Signatures<Commands = unknown, Queries = unknown, Events = unknown> {
  readonly commands: Commands;
  readonly queries: Queries;
  readonly events: Events;
}

/** The members of a definition that say what becomes of the data, calls and events of earlier versions. */
export interface Compatibility<Old, New extends Signatures> {
  /**
   * The version before this one. `convert`, `convertEach`, `repairEach`, `fromPrevious` and `oldSealed` need this line, so
   * that a later version that still has them is refused.
   */
  readonly convertsFrom?: string | number;
  /**
   * For each sealed name whose schema does not only widen, or that is no longer declared: `"fits"` if all stored values
   * still open, and `"abandoned"` if they need not.
   */
  readonly oldSealed?: Readonly<Record<string, OldSealed>>;
  /**
   * How this version takes the calls and scheduled commands of `previous`, and how its readers take the
   * events of `previous`. Whatever is not declared is refused with `OTHER_VERSION`. Annotate the parameter of
   * `result`, which TypeScript can check but not infer. Without this member, a version that is edited in place
   * takes the calls whose names and schemas are unchanged.
   */
  readonly fromPrevious?: "unchanged" | NoInfer<FromPrevious<Old extends Signatures ? Old : Signatures, New>>;
  /**
   * The version that a call without a version is taken to have, or false to refuse such calls. Later versions
   * inherit the value. By default such a call runs as a call of this version, unless `fromPrevious` converts
   * or leaves out its name.
   */
  readonly unversioned?: string | number | false;
}

interface FromPrevious<Old extends Signatures, New extends Signatures> {
  /** By the name of the command or query in the previous version. */
  readonly calls?: Conversions<Old["commands"], New["commands"]> &
    Conversions<Old["queries"], New["queries"]>;
  /** By the type of the event in the previous version. */
  readonly events?: {
    readonly [Type in keyof Old["events"]]?: EventConversion<Old["events"][Type], Type, New["events"]>;
  };
  /** Takes the calls and events that are not listed, if this version has them too. */
  readonly others?: "unchanged";
}

type Conversions<Old, New> = {
  readonly [Name in keyof Old]?: Entry<Old[Name], Name, New>;
};

/**
 * TypeScript gives the conversions their parameter types before it has inferred the new functions, and checks
 * them again afterwards.
 */
type Provisional<Old> =
  | "unchanged"
  | {
      readonly name?: string;
      readonly argument?: (value: ArgumentOf<Old>) => unknown;
      // biome-ignore lint/suspicious/noExplicitAny: the new function's result type is not known yet.
      readonly result?: (value: any) => Answer<Old>;
    };

/**
 * `infer` defers the evaluation until both types are known. Without it, TypeScript runs out of memory on the
 * overloads of `defineService`.
 */
type Entry<Old, Name, New> = [Old, New] extends [infer O, infer N]
  ? [keyof N] extends [never]
    ? Provisional<O>
    : Conversion<O, Name, N>
  : never;

type Conversion<Old, Name, Functions> =
  | (Name extends keyof Functions ? UnderSameName<CallMembers<Old, Functions[Name]>, "name"> : never)
  | { [To in keyof Functions]: { readonly name: To } & CallMembers<Old, Functions[To]> }[keyof Functions];

type EventConversion<Old, Type, Events> =
  | (Type extends keyof Events ? UnderSameName<Converter<"data", Old, Events[Type]>, "type"> : never)
  | { [To in keyof Events]: { readonly type: To } & Converter<"data", Old, Events[To]> }[keyof Events];

/** `"unchanged"` is allowed only if no function is required. */
type UnderSameName<Members, Rename extends string> =
  | (Members & { readonly [Key in Rename]?: undefined })
  | (Record<never, never> extends Members ? "unchanged" : never);

type CallMembers<Old, New> = ArgumentConverter<ArgumentOf<Old>, ArgumentOf<New>> &
  Converter<"result", Answer<New>, Answer<Old>>;

/** An `unknown` argument may be a placeholder, as in `(state, _, context)`, for which clients pass nothing. */
type ArgumentConverter<From, To> = [unknown, undefined] extends [From, To]
  ? { readonly argument?: (value: From) => To }
  : Converter<"argument", From, To>;

type ArgumentOf<Function> = FirstOf<Arguments<Function>>;
type FirstOf<List> = List extends readonly [] ? undefined : List extends readonly unknown[] ? List[0] : never;

/**
 * A member that holds a function from `From` to `To`. The member is optional if the types fit without the
 * function.
 */
type Converter<Key extends string, From, To> = [From] extends [To]
  ? { readonly [Each in Key]?: (value: From) => To }
  : { readonly [Each in Key]: (value: From) => To };
