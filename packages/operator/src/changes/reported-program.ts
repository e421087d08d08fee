import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { checksVersion } from "@destiny/runtime/conversions/new-version";
import { ChangeError } from "./change-error.ts";
import type { Survey } from "./survey.ts";

/**
 * Whether f + 1 members run a version outside its realm, by default the version in force. Fewer members could
 * lie, and so weaken the limits of work. For the version in force, the result is false only if all members
 * run it in the realm, and otherwise undefined: a silent member may depend on the present setting.
 */
export function isReportedOutside(
  { programs = [], current }: Pick<Survey, "programs" | "current">,
  version: string | undefined = current.service?.version,
): boolean | undefined {
  const answers = programs.map(({ outsideRealm, services }) =>
    outsideRealm?.includes(version ?? services[0]?.version ?? ""),
  );
  const count = (answer: boolean): number => answers.filter((each) => each === answer).length;
  const { n, oneCorrect } = faultsOfGenesis(current);
  if (count(true) >= oneCorrect) return true;
  return version === current.service?.version && count(false) < n ? undefined : false;
}

/** Whether f + 1 members have a later version in a file whose versions share their globals. */
export function isReportedSharing(
  { programs = [], current }: Pick<Survey, "programs" | "current">,
  version = "",
): boolean {
  const sharing = programs.filter(({ sharingGlobals }) => sharingGlobals?.includes(version));
  return sharing.length >= faultsOfGenesis(current).oneCorrect;
}

/** Throws {@link ChangeError} if f + 1 members would never be ready for a version at the present feature level. */
export function checkNeedsNoRaise(
  { programs = [], current }: Pick<Survey, "programs" | "current">,
  version = "",
): void {
  const unready = programs.filter(({ needingRaise }) => needingRaise?.includes(version));
  if (unready.length < faultsOfGenesis(current).oneCorrect) return;
  throw new ChangeError(
    `version ${version}, or a version that it skips, names no rules, which needs a higher feature level: first run destiny upgrade without a version`,
  );
}

/** Throws {@link ChangeError} if f + 1 members give the same reason why the version of `next` may not come into force. */
export function checkHasNoFlaw(
  { programs = [], current }: Pick<Survey, "programs" | "current">,
  next: Genesis,
): void {
  if (!checksVersion(next)) return;
  const reasons = programs.flatMap(
    ({ flaws }) => flaws?.find(({ version }) => version === next.service?.version)?.flaw ?? [],
  );
  const { oneCorrect } = faultsOfGenesis(current);
  const agreed = reasons.find((one) => reasons.filter((other) => other === one).length >= oneCorrect);
  if (agreed !== undefined)
    throw new ChangeError(
      `${agreed}. Then run destiny build with --replace, and restart the replicas with that file`,
    );
}

/**
 * The digest of the program that most members with this version of the service report; undefined if they
 * report none. Throws {@link ChangeError} if two programs are equally frequent. A member that lies about its
 * digest cannot make another member run that program.
 */
export function reportedProgramOf(
  { programs }: Pick<Survey, "programs">,
  version: string,
): string | undefined {
  const digests = (programs ?? []).flatMap((program) =>
    program.services.some((each) => each.version === version) ? (program.loadedDigest ?? []) : [],
  );
  const countOf = (digest: string): number => digests.filter((each) => each === digest).length;
  const [first, second] = [...new Set(digests)].sort((one, other) => countOf(other) - countOf(one));
  if (first === undefined || second === undefined || countOf(first) > countOf(second)) return first;
  throw new ChangeError(
    `the replicas have different programs with version ${version}: name the right one with --program FILE`,
  );
}
