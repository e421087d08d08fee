import { checkOptionNames } from "../../kernel/options.ts";
import { CHANNEL_NAME } from "../../wire/clients/outgoing-messages.ts";
import { isWellFormed } from "../../wire/utf8.ts";
import { type Invocation, sendThrough } from "../interface/invocation.ts";
import { applyToCopy } from "../values/constraints/direct-checks.ts";
import { countSize } from "../values/function-guard.ts";
import { copyData, encodeData } from "../values/plain-data.ts";
import { checkSchema } from "../values/standard-schema.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { Channel, ChannelKinds } from "./channel-types.ts";
import type { FunctionParts } from "./checked-function.ts";
import { notedOutput } from "./unchecked-labels.ts";

const CHANNELS_MAX = 64;
const TEXT_LENGTH_MAX = 256;

/** The checked member `channels` of a definition; undefined without it. Throws a TypeError. */
export function channelsOf(
  { name, channels }: { readonly name: string; readonly channels?: ChannelKinds | undefined },
  commands: ReadonlyMap<string, FunctionParts>,
): ReadonlyMap<string, Channel> | undefined {
  if (channels === undefined) return undefined;
  if (typeof channels !== "object" || channels === null || Object.keys(channels).length > CHANNELS_MAX)
    throw new TypeError(`channels of ${name} must be an object with at most ${CHANNELS_MAX} members`);
  const declared = Object.entries(channels).map(([channel, given]) => {
    const subject = `the channel ${channel} of ${name}`;
    const fail = (message: string): Error => new TypeError(`${subject}: ${message}`);
    if (!CHANNEL_NAME.test(channel))
      throw fail("a name begins with a letter, and has at most 64 letters, digits, _ and -");
    const { message, answer } = Object(given) as Channel;
    checkSchema(message, `the member message of ${subject}`);
    checkOptionNames(given, { message: true, answer: true }, fail);
    if (answer === undefined) return [channel, { message }] as const;
    const command = commands.get(answer);
    if (command?.isInternal !== true)
      throw fail(`answer must name a command that internal() has made, or any client could forge an answer`);
    if (command.roles !== undefined) throw fail(`${answer} must require no role, because a gateway has none`);
    return [channel, { message, answer }] as const;
  });
  countSize(SIZE_STEPS.definition * declared.length);
  return new Map(declared);
}

/** The messages of one command. */
export class Sendings {
  readonly #channels: ReadonlyMap<string, Channel>;
  readonly #version: string;
  /** For each recipient, why its backlog would refuse the command's last message; null if it has room. */
  readonly #refusals = new Map<string, string | null>();

  constructor(channels: ReadonlyMap<string, Channel>, version: string) {
    this.#channels = channels;
    this.#version = version;
  }

  /** Implements `context.send`. */
  send(channel: unknown, message: unknown, invocation: Invocation): string {
    const declared = isText(channel) ? this.#channels.get(channel) : undefined;
    if (!isText(channel) || declared === undefined)
      throw new Error(`send: the first argument must be a channel: ${[...this.#channels.keys()].join(", ")}`);
    const subject = `send ${channel}`;
    const { to, key, body } = checkMessage(message, subject);
    // The schema gets a copy, because the body may be a part of the state.
    const copy = body === undefined ? body : copyData(body, [`${subject}: body`]);
    const json = encodeData(applyToCopy(declared.message, copy, subject) ?? null, [`${subject}: body`]);
    const { id, refusal } = sendThrough(invocation, {
      channel,
      to,
      key,
      body: notedOutput(json),
      version: this.#version,
      answerCommand: declared.answer,
    });
    // No client waits for a scheduled command, to send its message again later.
    if (!invocation.isScheduled) this.#refusals.set(to, refusal);
    return id;
  }

  /** Throws if no recipient has room. One full backlog must not keep the other organisations' messages from them. */
  checkRoom(): void {
    const refusals = [...this.#refusals.values()];
    if (refusals.length > 0 && !refusals.includes(null)) throw new Error(refusals[0] as string);
  }
}

function checkMessage(message: unknown, subject: string): { to: string; key?: string; body: unknown } {
  const fail = (text: string): Error => new Error(`${subject}: ${text}`);
  const { to, key, body } = Object(message);
  if (!isText(to)) throw fail("the second argument must be { to, body }, with an organisation's name as to");
  checkOptionNames(message as object, { to: true, key: true, body: true }, fail);
  if (key !== undefined && !isText(key))
    throw fail(`key must be a text of 1 to ${TEXT_LENGTH_MAX} characters`);
  return { to, key, body };
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "" && value.length <= TEXT_LENGTH_MAX && isWellFormed(value);
}
