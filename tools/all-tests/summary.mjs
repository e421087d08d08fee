// What a run prints about its outcomes.

const sumOf = (items, field) => items.reduce((sum, item) => sum + (item[field] ?? 0), 0);

/** One line for the outcome of a piece. */
export function lineOf({ name, status, seconds, commit, log, skipped, failures }) {
  if (status === "missing") return `${"missing".padEnd(25)} ${name}`;
  const remarks = [
    skipped > 0 && `skipped tests: ${skipped}`,
    status === "failed" ? log : failures > 0 && `failed attempts: ${failures}`,
  ].filter(Boolean);
  const line = `${status === "failed" ? "FAILED" : status} ${`${seconds}`.padStart(5)} s  ${commit}  ${name}`;
  return remarks.length === 0 ? line : `${line} (${remarks.join("; ")})`;
}

/** The test files of these outcomes, the slowest first. */
export function durationsOf(outcomes) {
  return outcomes
    .flatMap(({ name, files }) => files.map((file) => ({ ...file, name })))
    .sort((one, other) => other.seconds - one.seconds)
    .map(({ seconds, status, file, name }) => {
      const piece = name.endsWith(file) ? "" : ` (${name})`;
      return `${seconds.toFixed(1).padStart(7)} s  ${status.padEnd(7)}  ${file}${piece}`;
    })
    .join("\n");
}

/** The failed pieces, the counts, and the commits at which pieces have passed. */
export function summaryOf(outcomes, piecesInAll, currentCommit) {
  const [passed, failed, missing] = ["passed", "failed", "missing"].map((wanted) =>
    outcomes.filter(({ status }) => status === wanted),
  );
  const commits = [...new Set(passed.map(({ commit }) => commit))].map((commit) => {
    const count = passed.filter((outcome) => outcome.commit === commit).length;
    return `  ${count} passed at ${commit}, ${commit === currentCommit ? "this checkout" : "with the same inputs"}`;
  });
  const repeated = passed.filter(({ failures }) => failures > 0).length;
  const skipping = passed.filter(({ skipped }) => skipped > 0).length;
  const minutes = Math.round(sumOf(outcomes, "seconds") / 60);
  return [
    "",
    ...failed.map(lineOf),
    `${outcomes.length} of ${piecesInAll} pieces chosen: ${passed.length} passed, ${failed.length} failed, ${missing.length} missing; ${minutes} min in all`,
    ...commits,
    ...(repeated > 0 ? [`  ${repeated} passed after a failed attempt`] : []),
    ...(skipping > 0 ? [`  ${skipping} passed with skipped tests, which their logs name`] : []),
  ].join("\n");
}
