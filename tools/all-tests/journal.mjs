// The folder in which a run keeps its first seed, and the outcome and the log of each piece.
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The commit of the checkout. It ends with "+edits" if files differ from that commit. */
export function currentCommit() {
  const git = (...args) => execFileSync("git", args, { encoding: "utf8" }).trim();
  return `${git("rev-parse", "--short=8", "HEAD")}${git("status", "--porcelain") === "" ? "" : "+edits"}`;
}

/** The outcomes of all attempts, one line of JSON for each. */
export class Journal {
  #folder;
  #file;
  #outcomes;

  /** `recorded` is a run of another checkout, which this one continues. */
  constructor(folder, commit, { onlyThisCommit = false, recorded } = {}) {
    this.#folder = folder;
    this.#file = join(folder, "outcomes.jsonl");
    this.commit = commit;
    mkdirSync(join(folder, "logs"), { recursive: true });
    const seedFile = join(folder, "first-seed");
    if (recorded?.firstSeed !== undefined || !existsSync(seedFile))
      writeFileSync(seedFile, `${recorded?.firstSeed ?? randomInt(1_000, 1_000_000) * 1_000}\n`);
    this.firstSeed = Number(readFileSync(seedFile, "utf8"));
    const lines = existsSync(this.#file) ? readFileSync(this.#file, "utf8").split("\n").filter(Boolean) : [];
    this.#outcomes = [...(recorded?.passes ?? []), ...lines.map((line) => JSON.parse(line))].filter(
      (outcome) => !onlyThisCommit || outcome.commit === commit,
    );
  }

  /** The last outcome of a piece with the same digest of its inputs. */
  outcomeOf({ name, digest }) {
    const attempts = this.#outcomes.filter((outcome) => outcome.name === name && outcome.digest === digest);
    const last = attempts.at(-1);
    if (last === undefined) return { name, status: "missing", files: [] };
    const failed = attempts.filter(({ status }) => status === "failed").length;
    const skipped = last.skipped ?? last.files.reduce((sum, file) => sum + file.skipped, 0);
    // A recorded pass comes first, and has counted the failures before it.
    return { ...last, skipped, failures: Math.max(failed, attempts[0].failures ?? 0) };
  }

  /** The last outcome of a piece, whatever its inputs were. */
  lastOutcomeOf(name) {
    const last = this.#outcomes.findLast((outcome) => outcome.name === name);
    return last && this.outcomeOf(last);
  }

  /** The path for the log of a new attempt. */
  newLogOf({ name }) {
    return join(this.#folder, "logs", `${name.replaceAll(/[^\w.]+/g, "-")}-${Date.now()}.log`);
  }

  record({ name, digest }, result) {
    const outcome = { name, digest, commit: this.commit, ended: new Date().toISOString(), ...result };
    this.#outcomes.push(outcome);
    appendFileSync(this.#file, `${JSON.stringify(outcome)}\n`);
  }
}
