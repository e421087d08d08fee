import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const REQUIREMENTS = fileURLToPath(new URL("../../examples/python/requirements.txt", import.meta.url));

/**
 * A temporary Python environment with the generator of examples/python. pip takes its settings from the environment, so
 * without a registry set `PIP_NO_INDEX=1`, and `PIP_FIND_LINKS` to a folder that `pip download` has filled.
 */
export class PythonClient {
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-python-"));

  static async install(): Promise<PythonClient> {
    const python = new PythonClient();
    try {
      await python.#run("python3", "-m", "venv", "venv");
      await python.#run("pip", "install", "--quiet", "--no-compile", "--requirement", REQUIREMENTS);
      return python;
    } catch (error) {
      python.close();
      throw error;
    }
  }

  /** Generates the package `destiny_client` for the gateway at this URL. Rejects if the generator warns of anything. */
  async generate(url: string): Promise<void> {
    const output = ["--meta", "none", "--output-path", "destiny_client", "--overwrite", "--fail-on-warning"];
    await this.#run("openapi-python-client", "generate", "--url", `${url}/openapi.json`, ...output);
  }

  /** Runs Python, which can import `destiny_client`, with a script and its arguments. Gives the standard output. */
  run(...args: readonly string[]): Promise<string> {
    return this.#run("python", ...args);
  }

  close(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #run(program: string, ...args: readonly string[]): Promise<string> {
    const cwd = this.#folder;
    const PATH = [join(cwd, "venv/bin"), process.env["PATH"]].join(delimiter);
    const env = { ...process.env, PATH, PYTHONPATH: cwd, no_proxy: "127.0.0.1" };
    return (await promisify(execFile)(program, args, { cwd, env })).stdout;
  }
}
