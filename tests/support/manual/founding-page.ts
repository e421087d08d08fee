import { chmodSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import type { Hosts } from "../clusters/hosts.ts";
import { InstalledSystem } from "../clusters/installed-system.ts";
import { type Program, run } from "../shell.ts";
import { until } from "../until.ts";

/** The numbers that `{i}` stands for. */
export const ORGANISATIONS: readonly string[] = ["0", "1", "2", "3"];

/** The replica's unit. */
export const REPLICA = "destiny@replica.service";

/** A command of the page, with the output that the page shows. */
export interface Step {
  readonly section: string;
  readonly machine: string;
  readonly line: string;
  readonly shown: string;
}

/** The commands of docs/founding.md, in their order. */
const STEPS: readonly Step[] = stepsOf("founding.md");
const ALL_STEPS = [...STEPS, ...stepsOf("recovery.md"), ...stepsOf("upgrades.md")];

function stepsOf(page: string): Step[] {
  const sections = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), "utf8").split(/\n##+ /);
  return sections.flatMap((text) =>
    [...text.matchAll(/^([\w{}]+)\$ +(.+)\n((?:(?![\w{}]+\$ |```).*\n)*)/gm)].map(
      ([, machine = "", line = "", shown = ""]) => ({
        section: text.slice(0, text.indexOf("\n")),
        machine,
        line,
        shown,
      }),
    ),
  );
}

/** Runs the commands of these pages in a shell, with substitutes for ssh, sudo and systemd. */
export class FoundingPage {
  readonly #hosts: Hosts;
  readonly #replicas = new Map<string, Program>();
  readonly #agreedTime = `${new Date().toISOString().slice(0, 16)}Z`;

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
  }

  /** Creates and releases the project, and gives each machine a copy without packages. */
  async prepare(): Promise<void> {
    const author = this.#hosts.named("admin4");
    // The checkout's packages would hide those that an installation lacks.
    rmSync(join(dirname(author.folder), "node_modules"));
    chmodSync(dirname(author.folder), 0o755);
    await author.destiny("create", "tenders").end();
    await this.type("admin4", "npm install --package-lock-only && npm ci --omit=dev");
    await run(this.project("admin4"), "sh", "-c", "node_modules/.bin/destiny build service/tenders.ts");
    rmSync(join(this.project("admin4"), "node_modules"), { recursive: true });
    for (const machine of [...ORGANISATIONS.flatMap((i) => [`admin${i}`, `db${i}`]), "db4"])
      await this.renew(machine);
  }

  /** Puts a machine that has only the project in the place of this one. */
  async renew(machine: string): Promise<void> {
    await this.#hosts.named(machine).destroy();
    await run(this.project("admin4"), "cp", "-R", ".", this.project(machine));
  }

  /** Exchanges the cards, and runs a section whose last command must give all the same identity. */
  async assemble(title: string): Promise<void> {
    for (const from of ORGANISATIONS) {
      for (const to of ORGANISATIONS.filter((i) => i !== from))
        await this.type(`admin${from}`, `scp keys/org${from}.card.json admin${to}:tenders/keys/`);
    }
    const outputs = await this.run(title);
    expect(new Set(outputs.map((output) => /^identity +(\w{64})$/m.exec(output)?.[1] ?? {})).size).toBe(1);
  }

  project(machine: string): string {
    return join(this.#hosts.named(machine).folder, "tenders");
  }

  system(machine: string): InstalledSystem {
    return new InstalledSystem(this.#hosts.named(machine));
  }

  /** Runs the commands of a section, compares their output, and returns the outputs of the last one. */
  async run(title: string): Promise<string[]> {
    let outputs: string[] = [];
    for (const step of ALL_STEPS.filter(({ section }) => section === title)) {
      const numbers = step.machine.includes("{i}") ? ORGANISATIONS : [""];
      outputs = await Promise.all(numbers.map((i) => this.#check(step, i)));
    }
    expect(outputs, title).not.toEqual([]);
    return outputs;
  }

  /** Types one line in a machine's project. */
  async type(machine: string, line: string): Promise<string> {
    const folder = this.project(machine);
    const system = this.system(machine);
    if (/^(scp|rsync) /.test(line)) {
      const local = line.replaceAll(/(\w+):tenders/g, (_, other: string) => this.project(other));
      return run(
        folder,
        "sh",
        "-c",
        local.replace(/^scp/, "cp").replace("rsync -a --ignore-existing --remove-source-files", "mv"),
      );
    }
    // The machines' network has no registry.
    if (line.startsWith("npm "))
      return run(folder, "env", "npm_config_prefer_offline=true", "npm_config_audit=false", "sh", "-c", line);
    if (line === "sudo systemctl start destiny-export") return system.start("destiny-export.service").end();
    if (line === "sudo systemctl stop destiny@replica destiny-follow") {
      // The follower does not run here, so systemd has not made its folder.
      mkdirSync(system.rooted("/var/lib/destiny-history"));
      const replica = this.#replicas.get(machine) as Program;
      replica.child.kill();
      return replica.end();
    }
    const command = system
      .rooted(line)
      .replace(/^sudo /, "")
      .replace("destiny install", `$& --root ${system.root}`);
    return this.#hosts
      .named(machine)
      .run(
        "env",
        "-C",
        folder,
        "npm_config_offline=true",
        "npm_config_update_notifier=false",
        "sh",
        "-c",
        command,
      )
      .end();
  }

  async #check(step: Step, i: string): Promise<string> {
    const fill = (text: string): string =>
      text
        .replaceAll("{i}", i)
        .replace(/(?<=--restored-at )\S+/, this.#agreedTime)
        .replace(/(db\d)\.example\.org/, (_, name: string) => this.#hosts.named(name).address);
    const machine = fill(step.machine);
    const line = fill(step.line);
    const shown = this.system(machine).rooted(fill(step.shown));
    const pattern = new RegExp(
      shown.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll(/…\n?/g, ".*?"),
      "s",
    );
    // Replicas that have just started need a moment to find each other.
    if (line.includes("destiny status"))
      await until(line, async () => pattern.test(await this.type(machine, line)), 120_000);
    const output = await this.type(machine, line);
    expect.soft(output, line).toMatch(pattern);
    if (line.includes("destiny install")) this.#replicas.set(machine, this.system(machine).start(REPLICA));
    return output;
  }
}
