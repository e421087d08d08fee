// The files on which the outcome of a piece depends, and their digest.
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { RECORDED_RUN } from "./recorded-run.mjs";
import { namedBy, referencesOf } from "./references.mjs";

const MODULE = /\.(tsx?|[cm]?js)$/;
/** Inputs of every piece: the root's settings, the tools, Vitest's setup, the core, and the packages' data. */
const COMMON = [
  /^[^/]+$/,
  /^tools\//,
  /^tests\/support\/runner\/(simulation-options|quick-limit|processor-time)\.ts$/,
  /^packages\/core\//,
  /^(packages|lab)\/(?!benchmarks|records).*(?<!\.tsx?)$/,
];
const isCommon = (file) => !/\.(md|test\.ts)$/.test(file) && COMMON.some((pattern) => pattern.test(file));

/** The pages, and the measurements in them. The project's template has a README, which is data of the product. */
const DOCUMENT = /^(docs|lab\/benchmarks\/results)\/|^(?!packages\/cli\/template\/).*\.md$/;
const COMMENT = /^\s*(\/\/|\/?\*).*/gm;
/** Code that names a document, or that takes all files of the repository. */
const USES_DOCUMENTS = /\.md\b|\bdocs\b|"(pack|clone|ls-files)"/;

const git = (...args) => execFileSync("git", args, { encoding: "utf8", maxBuffer: Infinity });

/** The contents of the checkout's files that git does not ignore, by their paths. */
export function readCheckout() {
  const paths = git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0");
  const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  return new Map(files.map((path) => [path, readFileSync(path)]));
}

/** The inputs of pieces in a checkout with these contents. */
export class Inputs {
  #contents;
  #files;
  #hashes;
  #references = new Map();
  /** Some tests clone the repository, and so see the commit without the edits. */
  #committed = git("ls-tree", "-rz", "HEAD")
    .split("\0")
    .map((entry) => entry.split("\t"));

  constructor(contents) {
    this.#contents = contents;
    this.#files = new Set([...contents.keys()].sort());
    this.#hashes = new Map([...contents].map(([path, content]) => [path, hash("sha256", content)]));
  }

  /**
   * The common files, the piece's `entries`, and all that these refer to, except the imports that it `skips`.
   * Null stands for all files: the piece has no entries, or one of its modules may use any file.
   */
  filesOf({ entries, skips }) {
    if (entries === undefined) return null;
    const reached = new Set(entries);
    for (const file of reached) {
      const references = this.#referencesOf(file);
      if (references === null) return null;
      for (const other of references) if (!skips?.(file, other)) reached.add(other);
    }
    return [...this.#files].filter((file) => reached.has(file) || isCommon(file));
  }

  /** Changes with the piece's files, command and planted bugs, with Node, and with the variables that tests read. */
  digestOf(piece) {
    const files = this.filesOf(piece);
    const variables = Object.entries({ ...process.env, ...piece.env }).filter(([name]) =>
      // The sample follows from the files, and a full run takes only its default cluster from it.
      /^(DESTINY_(?!TEST_SAMPLE$)|NODE_OPTIONS$)/.test(name),
    );
    const readsDocuments = this.#readsDocuments(piece.tests);
    const matters = (file) =>
      file !== RECORDED_RUN && !piece.ignores?.(file) && (readsDocuments || !DOCUMENT.test(file));
    // Another machine may have the same Node in another place.
    const command = piece.command.map((word) => (word === process.execPath ? "node" : word));
    const facts = [
      [command, piece.bugs, process.version, process.arch, variables.sort()],
      files === null && this.#committed.filter(([, file]) => matters(file)),
      (files ?? [...this.#files].filter(matters)).map((file) => [file, this.#hashes.get(file)]),
    ];
    return hash("sha256", JSON.stringify(facts));
  }

  /** Whether these test files or their helpers may read a document. A piece without a list of files may. */
  #readsDocuments(tests) {
    if (tests === undefined) return true;
    const reached = new Set(tests);
    for (const file of reached) {
      const text = String(this.#contents.get(file));
      if (file.startsWith("tests/repository/") || USES_DOCUMENTS.test(text.replaceAll(COMMENT, "")))
        return true;
      for (const other of namedBy(file, text, this.#files))
        if (other.startsWith("tests/")) reached.add(other);
    }
    return false;
  }

  #referencesOf(file) {
    if (!this.#files.has(file)) return null;
    // The native code is built at the installation, from common files.
    if (!MODULE.test(file) || file.startsWith("packages/crypto/native/")) return [];
    if (!this.#references.has(file))
      this.#references.set(file, referencesOf(file, String(this.#contents.get(file)), this.#files));
    return this.#references.get(file);
  }
}
