import { rulesOf } from "@destiny/core/kernel/rules";
import type { ServiceId } from "@destiny/core/service/service";
import { parametersOf } from "@destiny/node/genesis/genesis";
import { outsideWarningsOf } from "@destiny/node/operator/changes/realm-remarks";
import { isReportedOutside, reportedProgramOf } from "@destiny/node/operator/changes/reported-program";
import type { Survey } from "@destiny/node/operator/changes/survey";
import { upgraded } from "@destiny/node/operator/changes/upgraded";
import { describeLaterProgram } from "@destiny/node/operator/local/describe-program";
import { digestOfProgram } from "@destiny/node/service/loading/program-digest";
import { sourceDigestOf } from "@destiny/node/service/loading/source-digest";
import { Command, Option } from "commander";
import { type ChangeOptions, withDraftOptions } from "../change/change-options.ts";
import { runChange } from "../change/run-change.ts";
import { UsageError } from "../output/failure.ts";
import { note } from "../output/print.ts";
import { whole } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny upgrade --dir cluster                          raises the feature level to the newest
  destiny upgrade --dir cluster --service 2
  destiny upgrade --dir cluster --program ledger.js      the newest version in this program

Restart every replica with the new program or the new version of Destiny first, one at a time.`;

interface UpgradeOptions extends ChangeOptions {
  readonly service?: string;
  readonly program?: string;
  readonly features?: number;
  readonly uncountedCollections?: true;
}

/** `destiny upgrade`: brings a version of the service, or a feature level, into force. */
export function upgradeCommand(): Command {
  const command = new Command("upgrade")
    .description("bring a new version of the service, or a higher feature level, into force")
    .addOption(new Option("--service <version>", "the version of the service").conflicts("program"))
    .option("--program <file>", "take the version and the digest from this program")
    .option(
      "--features <level>",
      "the feature level (default: the newest, unless a version is named)",
      whole(1, 65_535),
    )
    .option(
      "--uncounted-collections",
      "let a service outside its realm cache collections; weakens the limits of work",
    );
  return withDraftOptions(command)
    .addHelpText("after", EXAMPLES)
    .action((options: UpgradeOptions) =>
      runChange(options, async (survey) => {
        const service = await serviceOf(survey, options);
        const intent = {
          type: "upgrade",
          service,
          ...digestsOf(survey, options),
          featureLevel: options.features,
          isOutsideRealm: options.uncountedCollections ?? isReportedOutside(survey, service?.version),
        } as const;
        const next = upgraded(survey.current, intent);
        if (options.uncountedCollections && !next.parameters.uncountedCollections)
          throw new UsageError("--uncounted-collections needs feature level 6: give --features 6");
        for (const warning of outsideWarningsOf(next, survey.programs ?? [])) note(warning);
        return intent;
      }),
    );
}

function digestsOf(
  survey: Survey,
  { service: version, program, features }: UpgradeOptions,
): { programDigest?: string | undefined; sourceDigest?: string } {
  const { loadedDigests } = rulesOf({ featureLevel: features ?? parametersOf(survey.current).featureLevel });
  if (program !== undefined) {
    const sourceDigest = sourceDigestOf(program);
    return {
      sourceDigest,
      programDigest: loadedDigests ? digestOfProgram(program, { execArgv: process.execArgv }) : sourceDigest,
    };
  }
  if (version === undefined || version === survey.current.service?.version) return {};
  return {
    programDigest: reportedProgramOf(survey, version, loadedDigests ? "loadedDigest" : "programDigest"),
  };
}

async function serviceOf(
  { serviceName: name }: Survey,
  { service: version, program }: UpgradeOptions,
): Promise<ServiceId | undefined> {
  if (program !== undefined) return describeLaterProgram(program);
  if (version === undefined) return undefined;
  if (name !== undefined) return { name, version };
  throw new UsageError(
    "the replicas do not report the name of their service: give --program FILE in place of --service",
  );
}
