import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { parametersOf } from "@destiny/node/genesis/genesis";
import {
  checkHasNoFlaw,
  checkNeedsNoRaise,
  isReportedOutside,
  isReportedSharing,
  reportedProgramOf,
} from "@destiny/operator/changes/reported-program";
import { outsideWarningsOf } from "@destiny/operator/changes/review/realm-remarks";
import type { Survey } from "@destiny/operator/changes/survey";
import { upgraded } from "@destiny/operator/changes/upgraded";
import { describeLaterProgram } from "@destiny/operator/local/describe-program";
import { traceProgram } from "@destiny/runtime/loading/program-trace";
import { sourceDigestOf } from "@destiny/runtime/loading/source-digest";
import { digestOfOutline, type Outline, outlineOf } from "@destiny/runtime/program/version-file/outline";
import { sharesGlobals } from "@destiny/runtime/program/version-file/shared-globals";
import { hasDigest, versionDigestOf } from "@destiny/runtime/program/version-file/version-digest";
import { Command, Option } from "commander";
import { withDraftOptions } from "../../change/change-options.ts";
import { keepOpenOption } from "../../change/keep-open.ts";
import { runChange } from "../../change/run-change.ts";
import { checkWork, type ForecastOptions, overLimitOption } from "../../change/work-forecast.ts";
import { whole } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { note } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny upgrade --dir cluster                          raises the feature level to the newest
  destiny upgrade --dir cluster --service 2
  destiny upgrade --dir cluster --program shop-2.json    a file of destiny build, or a module

Restart every replica with the new program or the new version of Destiny first, one at a time. Before a raise, also
upgrade followers, mirrors, backups, and the commands of operators and administrators.

A raise leaves the stored data as it is. Before it asks for approval, the command lists all that changes. It also lists
the settings that are open, and waits until each is closed or named in --keep-open.`;

interface UpgradeOptions extends ForecastOptions {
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
    .addOption(keepOpenOption())
    .addOption(overLimitOption())
    .addHelpText("after", EXAMPLES)
    .action(upgrade);
}

async function upgrade(options: UpgradeOptions): Promise<void> {
  await runChange(options, async (survey) => {
    const service = await serviceOf(survey, options);
    checkNeedsNoRaise(survey, service?.version);
    const intent = {
      type: "upgrade",
      service,
      ...digestsOf(survey, options),
      featureLevel: options.features,
      isOutsideRealm: options.uncountedCollections ?? isOutsideRealm(survey, service, options),
      sharesGlobals: options.program
        ? sharesGlobals(options.program)
        : isReportedSharing(survey, service?.version),
    } as const;
    const next = upgraded(survey.current, intent);
    checkHasNoFlaw(survey, next);
    for (const warning of outsideWarningsOf(next, survey.programs ?? [])) note(warning);
    await checkWork(survey, next, options);
    return intent;
  });
}

/** Undefined for a raise alone, which leaves the counting of collections as it is. */
function isOutsideRealm(
  survey: Survey,
  service: ServiceId | undefined,
  { features = NEWEST_FEATURE_LEVEL }: UpgradeOptions,
): boolean | undefined {
  if (service === undefined && parametersOf(survey.current).featureLevel < features) return undefined;
  return isReportedOutside(survey, service?.version);
}

function digestsOf(
  survey: Survey,
  { service: version, program }: UpgradeOptions,
): { programDigest?: string | undefined; sourceDigest?: string; modules?: Outline } {
  if (program !== undefined) {
    const sourceDigest = sourceDigestOf(program);
    const modules = traceProgram(program, { execArgv: process.execArgv });
    const inForce = survey.current.programDigest;
    const programDigest = hasDigest(modules, inForce) ? inForce : versionDigestOf(modules);
    const outline = outlineOf(modules);
    return {
      sourceDigest,
      programDigest,
      ...(digestOfOutline(outline) === programDigest && { modules: outline }),
    };
  }
  if (version === undefined || version === survey.current.service?.version) return {};
  return {
    programDigest: reportedProgramOf(survey, version),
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
