import { checkOptionNames } from "../../kernel/options.ts";
import type { Attachment } from "../../wire/attachments.ts";
import type { FunctionParts } from "../calling/checked-function.ts";
import { ATTACHMENT_ANSWERS, ATTACHMENT_QUESTIONS } from "../interface/attachment-questions.ts";
import { uploadChecksOf } from "./taken-uploads.ts";

/** Who may transfer attachments. The functions run like queries, and only the result `true` permits. */
export interface AttachmentAccess<State, Context> {
  /**
   * Runs at the replica that is asked, for an attachment that a command has taken. `uploader` is the `caller` of
   * that command. Without this function nobody downloads.
   */
  readonly mayDownload?: (
    state: State,
    file: Attachment & { readonly uploader: string },
    context: Context,
  ) => boolean;
  /** Runs before the replicas accept any bytes. Without this function every client may upload. */
  readonly mayUpload?: (state: State, file: Omit<Attachment, "attachment">, context: Context) => boolean;
}

/** The keys of a definition's member `attachments`. */
export type AccessKeys = keyof AttachmentAccess<never, never>;

/** Lets TypeScript infer {@link AccessKeys} before it checks any function. */
export interface NamingAccess<Keys extends AccessKeys> {
  readonly attachments?: { readonly [Key in Keys]?: unknown };
}

/** Whether a command's context has `erase`, as it has only if the definition has `attachments`. */
export type ErasesWith<Keys> = [Keys] extends [never] ? false : true;

const DEFAULTS = { mayUpload: true, mayDownload: false } as const;

/** The internal queries for the member `attachments` of a definition. Throws a TypeError. */
export function attachmentQueries(
  definition: { readonly name: string; readonly attachments?: AttachmentAccess<never, never> },
  commands: ReadonlyMap<string, FunctionParts>,
): ReadonlyMap<string, FunctionParts> | undefined {
  const { name, attachments } = definition;
  if (attachments === undefined) return undefined;
  const fail = (message: string): Error => new TypeError(`the member attachments of ${name}: ${message}`);
  if (typeof attachments !== "object" || attachments === null)
    throw fail("expected an object such as { mayDownload }");
  checkOptionNames(attachments, { mayUpload: true, mayDownload: true }, fail);
  const runOf = (member: keyof typeof DEFAULTS): FunctionParts["run"] => {
    const decide = (attachments[member] ?? (() => DEFAULTS[member])) as FunctionParts["run"];
    if (typeof decide !== "function") throw fail(`${member} must be a function`);
    return (state, file, context) => {
      const answer = decide(state, file, context);
      if (answer && answer !== true)
        throw new Error(`${member} must return true or false, and must not be async`);
      return answer ? ATTACHMENT_ANSWERS.yes : ATTACHMENT_ANSWERS.no;
    };
  };
  return new Map([
    [ATTACHMENT_QUESTIONS.mayUpload, { run: askingKind(runOf("mayUpload"), commands), schema: undefined }],
    [ATTACHMENT_QUESTIONS.mayDownload, { run: runOf("mayDownload"), schema: undefined }],
  ]);
}

/** Refuses an upload that lacks its kind if a command takes sealed attachments, and otherwise asks `mayUpload`. */
function askingKind(
  mayUpload: FunctionParts["run"],
  commands: ReadonlyMap<string, FunctionParts>,
): FunctionParts["run"] {
  let isNeeded: boolean | undefined;
  return (state, subject, context) => {
    const { lacksKind, ...file } = subject as { readonly lacksKind?: true };
    if (lacksKind !== true) return mayUpload(state, subject, context);
    // A definition belongs to one evaluation of its module, so all replicas count the search in the same call.
    isNeeded ??= uploadChecksOf(commands, true).needsUploadKind === true;
    return isNeeded ? ATTACHMENT_ANSWERS.needsKind : mayUpload(state, file, context);
  };
}
