// The child process of `readProgramFacts`: loads a program, and sends what it finds to its parent.
import { errorText } from "@destiny/core/kernel/thrown";
import { rulesOfProgram } from "@destiny/node/genesis/older-data";
import { interceptReplicaProgram } from "@destiny/node/process/replica-program";
import { loadService } from "@destiny/runtime/loading/load-service";
import { tolerateTakenPorts } from "@destiny/runtime/loading/taken-ports";
import { isInstance } from "@destiny/runtime/program/program";
import type { ProgramAnswer, ProgramFacts } from "./program-facts.ts";

async function factsOf(file: string): Promise<ProgramFacts> {
  tolerateTakenPorts();
  const program = await Promise.race([interceptReplicaProgram(), loadService(file)]);
  const versions = rulesOfProgram(program);
  if (isInstance(program)) return { versions, conversions: [] };
  const { calls = [], events = [] } = program.contract?.fromPrevious ?? {};
  const convertsCalls = [...calls, ...events].some(([, { forward, back }]) => forward ?? back);
  const members = program.transition?.members ?? [];
  return { versions, conversions: members.filter((member) => member !== "fromPrevious" || convertsCalls) };
}

const answer: ProgramAnswer = await factsOf(process.argv[2] ?? "").catch((error) => ({
  failure: errorText(error),
}));
process.send?.(answer, () => process.exit());
