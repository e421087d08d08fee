import type { ServiceId } from "@destiny/core/service/interface/service";

/** A file that Node has loaded for a program. */
export interface TracedModule {
  readonly path: string;
  /**
   * The paths that the module's imports lead to, by `import NAME` or `require NAME`. Node's and Destiny's
   * modules are left out.
   */
  readonly imports: Readonly<Record<string, string>>;
  /** The names of the exports, if the CommonJS loader has the module. */
  readonly exports: readonly string[] | null;
  /** For the entry of a service that is edited in place: the version before it. */
  readonly follows?: ServiceId | undefined;
}

/** A module with its bytes, as Latin-1. */
export interface ProgramModule extends TracedModule {
  readonly content: string;
  /** Set in the entry of a version file that contains earlier versions, and lacks the mark for separate globals. No digest covers it. */
  readonly sharesGlobals?: true;
  /** Set in a module that stands for an earlier version, and has none of its code. */
  readonly isPlaceholder?: true;
}

/** The bytes of a file, as Latin-1, without a byte order mark and with one kind of line ends. */
export function normalizeText(content: string): string {
  const text = content.replace(/^\xEF\xBB\xBF/, "");
  return text.includes("\r") ? text.replace(/\r\n?/g, "\n") : text;
}

/** A module's content as digests cover it. */
export function normalContentOf({ path, content }: Pick<ProgramModule, "path" | "content">): string {
  return /\.(node|wasm)$/.test(path) ? content : normalizeText(content);
}
