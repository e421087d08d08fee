// The child process of `readProgramFacts`: loads a program, and sends what it finds to its parent.
import { errorText } from "@destiny/core/kernel/thrown";
import { rulesOfProgram } from "@destiny/node/genesis/older-data";
import { interceptReplicaProgram } from "@destiny/node/process/replica-program";
import { warningOfRepeatedConversion } from "@destiny/runtime/conversions/repeated-conversions";
import { loadService } from "@destiny/runtime/loading/load-service";
import { tolerateTakenPorts } from "@destiny/runtime/loading/taken-ports";
import { isInstance } from "@destiny/runtime/program/program";
import { splitProgram } from "@destiny/runtime/program/version-file/succession";
import { isVersionFile, readVersion } from "@destiny/runtime/program/version-file/version-file";
import type { ProgramAnswer, ProgramFacts } from "./program-facts.ts";

async function factsOf(file: string): Promise<ProgramFacts> {
  tolerateTakenPorts();
  const program = await Promise.race([interceptReplicaProgram(), loadService(file)]);
  const versions = rulesOfProgram(program);
  const isInPlace = isVersionFile(file) && splitProgram(readVersion(file).modules).previous !== undefined;
  if (isInstance(program) || !isInPlace) return { versions };
  return { versions, repeatedConversion: warningOfRepeatedConversion(program) };
}

const answer: ProgramAnswer = await factsOf(process.argv[2] ?? "").catch((error) => ({
  failure: errorText(error),
}));
process.send?.(answer, () => process.exit());
