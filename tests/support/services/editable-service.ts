import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Client } from "@destiny/client/calls/client";
import { defineService } from "@destiny/core/service/defining/define-service";
import { callCommand } from "../clients/call-command.ts";

const LIBRARY = new URL("../../../packages/destiny/dist/index.js", import.meta.url).href;
const ID = { name: "editable", version: "1" };
const INTERFACE = defineService({
  ...ID,
  initial: () => ({}),
  commands: { edited: (): unknown => null, count: () => 0 },
});

/** The file of a service with two commands: `count` counts its calls, and a test writes the body of `edited`. */
export class EditableService {
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-service-"));
  /** The part of a test cluster's plan that runs this service. */
  readonly plan = { module: join(this.#folder, "service.mjs"), service: ID };

  readonly #allow: readonly string[];

  constructor(body: string, allow: readonly string[] = []) {
    this.#allow = allow;
    this.edit(body);
  }

  edit(body: string): void {
    writeFileSync(
      this.plan.module,
      `import { defineService } from ${JSON.stringify(LIBRARY)};
      export default defineService({
        name: "editable",
        allow: ${JSON.stringify(this.#allow)},
        initial: () => ({ calls: 0, value: 0 }),
        commands: { edited(state, _, context) { ${body} }, count: (state) => ++state.calls },
      });`,
    );
  }

  /** Runs one of its commands. */
  call(client: Client, name: "edited" | "count"): Promise<unknown> {
    return callCommand(client, INTERFACE, name);
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
