// The record of each piece's last pass. With it another checkout continues a run, and machines divide a run evenly.
import { readFileSync, writeFileSync } from "node:fs";

/** A line with the campaigns' first seed, a line with {@link COLUMNS}, and one line for each piece. */
export const RECORDED_RUN = "tests/recorded-run.tsv";
const COLUMNS = ["seconds", "piece", "commit", "skipped tests", "failed attempts", "digest of the inputs"];
/** What a piece without a record is assumed to take. */
const USUAL_SECONDS = 60;

/** The first seed, if the record has one, and the passes in the form of a journal's outcomes. */
export function readRecordedRun(file = RECORDED_RUN) {
  const text = readFileSync(file, "utf8");
  const seed = /^first seed\t(\d+)/.exec(text)?.[1];
  const passes = (text.match(/^\d+\t.*/gm) ?? []).map((line) => {
    const [seconds, name, commit, skipped, failures, digest] = line.split("\t");
    const counts = { seconds: Number(seconds), skipped: Number(skipped), failures: Number(failures) };
    return { name, digest, commit, status: "passed", files: [], ...counts };
  });
  return { firstSeed: seed === undefined ? undefined : Number(seed), passes };
}

/** Writes the record anew. A piece that has not run keeps its line, and one that has failed loses it. */
export function recordRun(pieces, journal, file = RECORDED_RUN) {
  const recorded = new Map(readRecordedRun(file).passes.map((pass) => [pass.name, pass]));
  const rows = pieces
    .map((piece) => journal.lastOutcomeOf(piece.name) ?? recorded.get(piece.name))
    .filter((outcome) => outcome?.status === "passed")
    .map((pass) => [pass.seconds, pass.name, pass.commit, pass.skipped, pass.failures, pass.digest]);
  const lines = [["first seed", journal.firstSeed], COLUMNS, ...rows].map((row) => `${row.join("\t")}\n`);
  writeFileSync(file, lines.join(""));
  console.log(`${file} has ${rows.length} of the ${pieces.length} pieces.`);
}

/** The pieces of one of `parts` parts, in their order. The longest piece always goes to the part that has the least. */
export function partOf(pieces, passes, part, parts) {
  const durations = new Map(passes.map(({ name, seconds }) => [name, seconds]));
  const secondsOf = ({ name }) => durations.get(name) ?? USUAL_SECONDS;
  const totals = Array(parts).fill(0);
  const chosen = new Set();
  for (const piece of pieces.toSorted((one, other) => secondsOf(other) - secondsOf(one))) {
    const least = totals.indexOf(Math.min(...totals));
    totals[least] += secondsOf(piece);
    if (least === part - 1) chosen.add(piece);
  }
  return pieces.filter((piece) => chosen.has(piece));
}
