// The process in which one version of Node runs the cases. Its argument is a checkout.
import { OperationKind } from "@destiny/core/service/interface/operation";
import { type Execute, place } from "../prices/build.ts";

/** What a range of cases has given. */
export interface Summary {
  /** Of the outcomes and the counted work. */
  readonly digest: string;
  /** Whether a case has returned a value, or has failed its call by using what a service must not use. */
  readonly isReached: boolean;
}

let execute: Execute;

function call<Result>(name: string, ...args: number[]): { result?: Result; failure: string; work: number } {
  const request = String.fromCharCode(OperationKind.Command) + JSON.stringify([name, args]);
  const { outcome, steps } = execute(Buffer.from(request));
  if (outcome?.ok)
    return { result: JSON.parse(Buffer.from(outcome.result).toString()), failure: "", work: steps };
  return { failure: `fails the call: ${outcome?.text ?? `code ${outcome?.code}`}`, work: 0 };
}

/** One case can fail the call of a whole range, which then runs in parts. */
function partsOf(from: number, to: number): [number, number][] {
  const step = Math.ceil((to - from) / 16);
  const starts = Array.from({ length: Math.ceil((to - from) / step) }, (_, at) => from + at * step);
  return starts.map((start) => [start, Math.min(to, start + step)]);
}

function summary(probe: number, from: number, to: number): Summary {
  const { result, failure, work } = call<[string, boolean]>("digest", probe, from, to);
  if (result !== undefined) return { digest: `${result[0]} ${work}`, isReached: result[1] };
  if (to - from === 1) return { digest: failure, isReached: !failure.includes("its limit") };
  const parts = partsOf(from, to).map((part) => summary(probe, ...part));
  return {
    digest: parts.map(({ digest }) => digest).join(),
    isReached: parts.some((part) => part.isReached),
  };
}

function outcomes(probe: number, from: number, to: number): string[] {
  const { result, failure } = call<string[]>("outcomes", probe, from, to);
  if (result !== undefined) return result;
  return to - from === 1 ? [failure] : partsOf(from, to).flatMap((part) => outcomes(probe, ...part));
}

const REQUESTS = {
  load(source: string): string {
    const content = Buffer.from(source).toString("latin1");
    execute = place([{ path: "/app/service.mjs", content, exports: null, imports: {} }])();
    return process.version;
  },
  summary,
  outcomes,
  operands: (probe: number, index: number) => call<string[]>("operands", probe, index).result ?? [],
  processorSeconds: () => (process.cpuUsage().user + process.cpuUsage().system) / 1e6,
};

/** What the child does for its parent. */
export type Requests = typeof REQUESTS;

process.on("unhandledRejection", () => undefined);
process.on("message", ([name, ...args]: [keyof Requests, ...unknown[]]) => {
  try {
    process.send?.({ answer: Reflect.apply(REQUESTS[name], undefined, args) });
  } catch (error) {
    process.send?.({ failure: String(Object(error).stack ?? error) });
  }
});
