import { ChangeError } from "./change-error.ts";
import type { Survey } from "./survey.ts";

/**
 * The digest of the program that most members with this version of the service report; undefined if they
 * report none. Throws {@link ChangeError} if two programs are equally frequent. A member that lies about its
 * digest cannot make another member run that program.
 */
export function reportedProgramOf(
  { programs }: Pick<Survey, "programs">,
  version: string,
  kind: "programDigest" | "loadedDigest" = "programDigest",
): string | undefined {
  const digests = (programs ?? []).flatMap((program) =>
    program.services.some((each) => each.version === version) ? (program[kind] ?? []) : [],
  );
  const countOf = (digest: string): number => digests.filter((each) => each === digest).length;
  const [first, second] = [...new Set(digests)].sort((one, other) => countOf(other) - countOf(one));
  if (first === undefined || second === undefined || countOf(first) > countOf(second)) return first;
  throw new ChangeError(
    `the replicas have different programs with version ${version}: name the right one with --program FILE`,
  );
}
