import { type ResolveHookSync, registerHooks } from "node:module";
import { resolve } from "node:path";
import { LOADED_PROTOCOLS, type Protocol } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Composition, ProtocolDefinition } from "@destiny/core/own/definition";
import { composeProtocol, isProtocolDefinition } from "@destiny/protocols/own/define-protocol";
import { registerProtocol } from "@destiny/protocols/own/register";
import { tryProtocol } from "@destiny/protocols/own/try-protocol";
import { importModule } from "@destiny/runtime/loading/load-service";
import { blame, blaming, placeIn } from "./blame.ts";
import { digestOfFiles, isFile, sourceFilesOf } from "./source-files.ts";

const LAB_MODULE_URL = new URL("../../../destiny/dist/lab.js", import.meta.url).href;

/**
 * Resolves `destiny/lab` to the copy in the running program. A protocol's file therefore needs no
 * `node_modules` beside it, and never gets the message classes of a second copy, which `instanceof` would not
 * recognise.
 */
const resolveLab: ResolveHookSync = (specifier, context, nextResolve) =>
  nextResolve(specifier === "destiny/lab" ? LAB_MODULE_URL : specifier, context);

let hasHooks = false;

/**
 * Loads the protocol that a file exports, and makes it known to this process under its name. Throws
 * {@link ConfigurationError}, which names the file and the mistake.
 */
export async function loadProtocol(path: string, composition?: Composition): Promise<Protocol> {
  const file = resolve(path);
  const files = protocolFilesOf(file);
  if (!hasHooks) registerHooks({ resolve: resolveLab });
  hasHooks = true;
  const describe = (error: unknown): string | undefined =>
    error instanceof Error && placeIn(files, error.stack ?? "") !== undefined
      ? blame(error, files).message
      : undefined;
  const definition = definitionIn(file, await importModule(file, describe));
  const compose = definition.agreement === undefined ? composition : (composition ?? "single");
  const known = [...LOADED_PROTOCOLS.values()].find(
    ({ source }) => source?.file === file && source.compose === compose,
  );
  if (known !== undefined) return known;
  try {
    const composed = composeProtocol(definition, compose);
    const source = { file, compose, digest: digestOfFiles(files) };
    const protocol = { ...composed, ordering: blaming(composed.ordering, files), source };
    tryProtocol(protocol);
    registerProtocol(protocol);
    return protocol;
  } catch (error) {
    throw new ConfigurationError(blame(error, files).message);
  }
}

/**
 * The file of a protocol and the files that it imports. Throws {@link ConfigurationError} if there is no such
 * file.
 */
export function protocolFilesOf(file: string): readonly string[] {
  if (isFile(file)) return sourceFilesOf(file);
  throw new ConfigurationError(`${resolve(file)}, the file of the protocol, is missing`);
}

function definitionIn(file: string, exports: Readonly<Record<string, unknown>>): ProtocolDefinition {
  const main = exports["default"];
  if (isProtocolDefinition(main)) return main;
  const found = [...new Set(Object.values(exports).filter(isProtocolDefinition))];
  const [only, another] = found;
  if (only !== undefined && another === undefined) return only;
  const names = found.map(({ name }) => `"${name}"`).join(", ");
  throw new ConfigurationError(
    only === undefined
      ? `${file} exports no protocol: write export default defineProtocol({ name, agreement }), with defineProtocol from destiny/lab`
      : `${file} exports several protocols (${names}): export the one to run as default`,
  );
}
