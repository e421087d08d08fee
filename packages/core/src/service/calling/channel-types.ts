import type { StandardSchema } from "../values/standard-schema.ts";

/** A way by which commands send messages to the organisations' own systems. */
export interface Channel<Names = string> {
  /** Checks the body of each message. The receiver gets the schema's output. */
  readonly message: StandardSchema;
  /** The internal command that gets each {@link Answered} message. */
  readonly answer?: Names;
}

/** The member `channels` of a definition. */
export type ChannelKinds<Names = string> = Readonly<Record<string, Channel<Names>>>;

/** The argument of a channel's answer command. */
export interface Answered<Message = unknown, Answer = unknown> {
  /** What `send` has returned. */
  readonly id: string;
  readonly to: string;
  readonly message: Message;
  /** The body of the receiver's response; null if that was empty. Only its organisation vouches for it. */
  readonly answer: Answer;
}

/** A part of the third parameter of a command, if its service has the member `channels`. */
export interface Sending<Channels = ChannelKinds> {
  /**
   * Sends a message to the organisation `to`, if the command returns. That organisation's gateway delivers it at least
   * once. Returns the message's id, which the receiver gets as its idempotency key. Messages with the same `key`,
   * channel, recipient and body have the same id, whichever call sends them.
   */
  send<Name extends keyof Channels & string>(
    channel: Name,
    message: { readonly to: string; readonly body: BodyOf<Channels[Name]>; readonly key?: string },
  ): string;
}

type BodyOf<Declared> = Declared extends { readonly message: StandardSchema<infer Input, unknown> }
  ? Input
  : never;

/** Carries a definition's channels in the type parameter that says which optional members a context has. */
export type SendsOn<Channels> = [Channels] extends [never] ? never : { readonly channels: Channels };

/** {@link Sending}, if that parameter has channels. */
export type SendingIn<Members> = [Extract<Members, SendsOn<unknown>>] extends [never]
  ? unknown
  : Sending<Extract<Members, SendsOn<unknown>>["channels"]>;

/** Lets TypeScript infer the channels before it checks any function. */
export interface NamingChannels<Channels> {
  readonly channels?: Channels;
}
