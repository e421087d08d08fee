import { getHeapStatistics } from "node:v8";

/** A class of errors. */
export type ErrorClass = abstract new (...parameters: never[]) => Error;

/** One parser, with the code that checks its results. */
export interface Parser {
  /** Valid inputs, from which the fuzzer starts. */
  readonly samples: readonly Uint8Array[];
  /** The errors with which the parser may refuse an input. */
  readonly errors: readonly ErrorClass[];
  /** Parses the input and asserts what must hold of the result. Null and undefined mean a refusal. */
  parse(input: Uint8Array): unknown;
  /** Whether `parse` returns a promise. The fuzzer is several times slower on such a target. */
  readonly isAsync?: true;
}

/** The parsers of a target, by name. */
export type Parsers = Readonly<Record<string, Parser>>;

/** The size of the fuzzer's longest input. */
export const INPUT_BYTES_MAX = 16_384;

/** The memory that a parser may allocate for one input. */
const ALLOCATED_BYTES_MAX = 64 * 2 ** 20;

/** The first byte of a target's input chooses the parser, which gets the other bytes. */
export function chosenBy(input: Uint8Array, parsers: readonly Parser[]): Parser {
  return parsers[(input[0] ?? 0) % parsers.length] as Parser;
}

/** Returns whether the parser accepts the input. Throws if the input shows a defect. */
export function accepts(parser: Parser, input: Uint8Array): boolean | Promise<boolean> {
  const before = usedBytes();
  const finish = (result: unknown): boolean => {
    const allocated = usedBytes() - before;
    if (allocated > ALLOCATED_BYTES_MAX)
      throw new Error(`the parser has allocated ${allocated} bytes for an input of ${input.length}`);
    return result !== null && result !== undefined;
  };
  const refuse = (error: unknown): boolean => {
    if (!parser.errors.some((declared) => error instanceof declared)) throw error;
    return finish(null);
  };

  let result: unknown;
  try {
    result = parser.parse(new Uint8Array(input));
  } catch (error) {
    return refuse(error);
  }
  return result instanceof Promise ? result.then(finish, refuse) : finish(result);
}

function usedBytes(): number {
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  return heap + buffers;
}
