// Prints what one command costs a simulated cluster under each load, as JSON. The cluster runs in virtual time, so the
// counts are the same on a machine of any speed.
import { Session } from "node:inspector/promises";
import { callsIn } from "../../../lab/benchmarks/counts/function-calls.ts";
import { stepsOf } from "../../../lab/benchmarks/counts/steps.ts";

// V8 counts only the calls of functions that it compiles after this.
const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
const { LOADS, REPLICAS, SimulatedLoad } = await import("./simulated-loads.ts");

/** The product's scripts and the realm's, without the simulator that drives them. */
const isCounted = ({ url }: { url: string }): boolean => !/^node:|\/(lab\/\w+\/src|tests)\//.test(url);

const work: Record<string, Record<string, number>> = {};
for (const load of LOADS) {
  const cluster = new SimulatedLoad(load);
  await session.post("Profiler.takePreciseCoverage");
  const { commands, slots, messages } = cluster.run();
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const functions = result
    .filter(isCounted)
    .flatMap(callsIn)
    .map((each) => ({ ...each, calls: each.calls / commands / REPLICAS }));
  const calls = functions.reduce((sum, each) => sum + each.calls, 0);
  work[load.name] = { calls, messages: messages / commands, ...stepsOf(functions, slots / commands) };
}
process.stdout.write(JSON.stringify(work));
