import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished } from "vitest";
import { Program } from "../shell.ts";
import { until } from "../until.ts";
import { BLOCKS, commandsOf, isScript, isUnitScript, patternOf, printedBy } from "./manual-blocks.ts";

const MODULES = fileURLToPath(new URL("../../../node_modules", import.meta.url));
const HANG_MILLIS = 170_000;
/** The commands that keep running, and what each prints when it is ready. */
const SERVERS = { "destiny up": "#key=", "destiny gateway": "http://", "vite preview": "Local" };
/** For each port in the manual, the distance of the test's port from the end of its range. */
const PORTS: Readonly<Record<string, number>> = { 8000: 20, 8003: 17, 7090: 3, 7080: 2, 4173: 1 };

/** A text of the manual with the ports that this test may use. */
export function withTestPorts(text: string): string {
  const last = Number(process.env["DESTINY_PORT_RANGE"]?.split("-")[1] ?? 21_399);
  return text.replaceAll(/(?<=:|--\w+ )\d{4}\b/g, (port) => String(PORTS[port] ? last - PORTS[port] : port));
}

/** A reader's folder with all files that the manual shows. It lasts until the test ends. */
export class ManualProject {
  readonly folder: string = mkdtempSync(join(tmpdir(), "destiny-manual-"));
  readonly #modules: string;
  readonly #servers = new Map<string, Program>();

  /** `modules` is a folder `node_modules` with the package `destiny`. */
  constructor(modules = MODULES) {
    this.#modules = modules;
    onTestFinished(async () => {
      for (const name of this.#servers.keys()) await this.#stop(name);
      rmSync(this.folder, { recursive: true, force: true });
    });
    symlinkSync(modules, join(this.folder, "node_modules"));
    this.write("package.json", '{ "type": "module" }\n');
    for (const { file, source } of BLOCKS) this.write(file, withTestPorts(source));
  }

  /** Throws if the file exists, so that no example hides another of the same name. */
  write(file: string, text: string): void {
    const path = join(this.folder, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { flag: "wx" });
  }

  /** Runs a line of the shell to its end, and gives what it printed. */
  run(line: string): Promise<string> {
    return this.#start(line).end();
  }

  /** Runs a page's commands, and its scripts that need a cluster, and compares their output with the page. */
  async follow(page: string): Promise<void> {
    const blocks = BLOCKS.filter((block) => block.page === page && !isUnitScript(block));
    const steps = blocks.flatMap((block) =>
      isScript(block) ? [{ line: `node ${block.file}`, output: printedBy(block) }] : commandsOf(block),
    );
    expect(steps, page).not.toEqual([]);
    for (const { line, output } of steps) {
      // curl prints a body as it is, which may lack the end of a line.
      const printed = (await this.type(line)).replace(/(?<=[^\n])$/, "\n");
      expect.soft(printed, `${page}: ${line}`).toMatch(patternOf(withTestPorts(output)));
    }
  }

  /** Like `run`, but a server replaces the earlier one of its kind, and keeps running. */
  async type(typed: string): Promise<string> {
    // npx would ask the registry for a program that is not installed.
    const line = typed.replace(/^npx /, "");
    const [name, ready = ""] = Object.entries(SERVERS).find(([start]) => line.startsWith(`${start} `)) ?? [];
    if (name === undefined) return this.run(line);
    await this.#stop(name);
    const server = this.#start(`exec ${line}`);
    this.#servers.set(name, server);
    await until(line, () => server.child.exitCode !== null || server.output.includes(ready), HANG_MILLIS);
    expect(server.child.exitCode, server.output).toBeNull();
    return server.output;
  }

  #start(line: string): Program {
    const path = [join(this.#modules, ".bin"), dirname(process.execPath), process.env["PATH"]].join(":");
    return new Program(this.folder, ["env", `PATH=${path}`, "sh", "-c", withTestPorts(line)]);
  }

  async #stop(name: string): Promise<void> {
    const child = this.#servers.get(name)?.child;
    if (child?.kill("SIGINT")) await once(child, "close");
  }
}
