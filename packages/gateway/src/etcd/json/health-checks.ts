// etcd's `/livez` and `/readyz`. Each runs a list of named checks, and each check also has a path of its own.
import type { StatusBackend } from "../../backend/backend.ts";
import { type Answer, TEXT_TYPE } from "../../http/answer.ts";

/**
 * The only check that a gateway can fail. The others concern a member's own data and role, and a gateway has
 * neither.
 */
const CLUSTER_CHECK = "linearizable_read";
const LISTS = new Map<string, readonly string[]>([
  ["/livez", ["serializable_read"]],
  ["/readyz", ["data_corruption", "serializable_read", CLUSTER_CHECK, "non_learner"]],
]);

/** The paths of both lists, and of their single checks. */
export const CHECK_PATHS: ReadonlyMap<string, readonly string[]> = new Map([
  ...LISTS,
  ...[...LISTS].flatMap(([path, checks]) => checks.map((check) => [`${path}/${check}`, [check]] as const)),
]);

/** Answers a request for one of {@link CHECK_PATHS}. `unreadiness` says why the cluster does not serve. */
export async function answerChecks(
  path: string,
  query: URLSearchParams,
  unreadiness: StatusBackend["unreadiness"],
): Promise<Answer> {
  const excluded = LISTS.has(path) ? query.getAll("exclude") : [];
  const checks = (CHECK_PATHS.get(path) ?? []).filter((check) => !excluded.includes(check));
  const reasons = checks.includes(CLUSTER_CHECK) ? await unreadiness() : [];
  const hasFailed = reasons.length > 0;
  const lines = checks.map((check) =>
    hasFailed && check === CLUSTER_CHECK ? `[-]${check} failed: ${reasons.join("; ")}\n` : `[+]${check} ok\n`,
  );
  if (hasFailed) return { status: 503, headers: TEXT_TYPE, body: lines.join("") };
  return { status: 200, headers: TEXT_TYPE, body: `${query.has("verbose") ? lines.join("") : ""}ok\n` };
}
