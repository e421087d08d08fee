import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { errorText } from "../../kernel/thrown.ts";
import type { HeldState } from "../storage/held-state.ts";
import type { Json } from "../values/canonical-json.ts";
import { functionGuard } from "../values/function-guard.ts";
import { withOriginal } from "../values/original-error.ts";
import { copyData } from "../values/plain-data.ts";
import { applySchema, type StandardSchema } from "../values/standard-schema.ts";

/** How a defined service gets its first state. */
export interface Beginning<State> {
  /** Runs `initial` and returns the resulting state. A provisional one holds only until the founding data is known. */
  readonly hold: (founding: unknown, isProvisional: boolean, featureLevel?: number) => HeldState<State>;
  /** A state without content, into which the first state can be loaded. */
  readonly empty: () => HeldState<State>;
  /**
   * Whether `initial` has a parameter for founding data: one without a default value, one with a default
   * value, or none.
   */
  readonly parameter: "required" | "optional" | "none";
  readonly schema: StandardSchema | undefined;
}

/** Whether the function `initial` has a required parameter, an optional one or none at this index. */
export function parameterAt(initial: unknown, index: number): Beginning<unknown>["parameter"] {
  if (typeof initial !== "function") return "none";
  if (initial.length > index) return "required";
  // A function's `length` omits parameters with default values and rest parameters, so the source text is
  // searched for them. If the text is ambiguous, the parameter counts as optional.
  const [head = ""] = String(initial).split(/\)\s*(?:=>|\{)/, 1);
  return /=(?!>)|\.\.\./.test(head) ? "optional" : "none";
}

/**
 * Makes the first state of a cluster from its founding data. Throws a {@link ConfigurationError} that says
 * what to change.
 */
export function foundState<State>(
  name: string,
  beginning: Beginning<State>,
  founding: Json | undefined,
  featureLevel?: number,
): HeldState<State> {
  const { hold, parameter, schema } = beginning;
  if (founding !== undefined && parameter === "none") {
    throw new ConfigurationError(
      `the service "${name}" takes no founding data: give its function initial a parameter for the data, or pass none`,
    );
  }
  const advice =
    founding === undefined && (parameter === "required" || schema !== undefined)
      ? ". No founding data was given: pass it with --with FILE, or in a test with the option with"
      : "";
  const checkedCopy = (): unknown => {
    // The copy has sorted keys, so the order of keys in the user's file cannot affect the state.
    const data = founding === undefined ? founding : copyData(founding, ["data"]);
    try {
      return schema ? applySchema(schema, data, `the founding data of the service "${name}"`) : data;
    } catch (error) {
      throw new ConfigurationError(`${errorText(error)}${advice}`);
    }
  };
  const unused = [checkedCopy()];
  try {
    // `initial` may change its data, so a second run gets a copy of its own.
    return functionGuard().pure(() =>
      hold(unused.length > 0 ? unused.pop() : checkedCopy(), false, featureLevel),
    );
  } catch (error) {
    const message = `the function initial of the service "${name}" failed: ${errorText(error)}${advice}`;
    throw withOriginal(new ConfigurationError(message), error);
  }
}
