/// <reference lib="esnext.disposable" preserve="true" />

import type { Receipt } from "@destiny/client/evidence/receipt";
import type { Disclosure } from "@destiny/client/sealed/disclosure";
import { bytesOf } from "@destiny/client/store/parse-transaction";
import { checkOptionNames } from "@destiny/core/kernel/options";
import {
  decodeExisted,
  decodeValue,
  encodeDelete,
  encodeGet,
  encodePutCommand,
} from "@destiny/core/key-value/plain-operations";
import type { SealedSchema } from "@destiny/core/service/calling/sealed";
import type { SealedAttachment } from "@destiny/core/service/calling/sealed-attachment";
import type { DefinedService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { ExpectedLabel, Sealed, SealedGrant } from "@destiny/core/service/values/declared/sealed-value";
import type { Attachment } from "@destiny/core/wire/attachments";
import { DecodeError } from "@destiny/core/wire/reader";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { discloseAttachment, download, grantAttachment, upload } from "./attachments/transfer-calls.ts";
import type {
  Download,
  DownloadOptions,
  SealedUploadOptions,
  UploadOptions,
  UploadSource,
} from "./attachments/types.ts";
import type { Call } from "./call.ts";
import type { ConnectedUser } from "./connected-user.ts";
import type { EmittedEvent } from "./emitted-event.ts";
import { badArgument, DestinyError, toDestinyError } from "./errors.ts";
import { type EventOptions, eventStream, serviceEvents } from "./events.ts";
import { catchUp } from "./live/catch-up.ts";
import { cursorHandle } from "./live/cursor-handle.ts";
import { ListHandles } from "./live/list-handles.ts";
import { liveHandles } from "./live/live-handles.ts";
import type { CursorQueries, LiveLists, LiveQueries } from "./live/types.ts";
import { Sealer } from "./sealed/sealer.ts";
import type { Opened, Sealing, SealOptions } from "./sealed/types.ts";
import { CALL_NAMES } from "./store/option-names.ts";
import { Store } from "./store/store.ts";
import type { PutOptions } from "./store/types.ts";
import type { OpenEvents } from "./store/watch.ts";
import { type CallOptions, execute, type Operation, type Reading, type Transport } from "./transport.ts";

/** Whether a key existed: a byte that says that the command succeeded, and one that answers. */
const FLAG_RESULT_BYTES = 2;

const existed: Reading<boolean> = { encoding: "existed", decode: decodeExisted };
const bytes: Reading<Uint8Array | undefined> = { encoding: "bytes", decode: decodeValue };
const text: Reading<string | undefined> = { encoding: "text", decode: decodeText };

/**
 * A connection to a cluster: the built-in key-value store, and the way to services of one's own,
 * `service(connection)`. Calls execute once and in the order in which they were made; many at once travel
 * together. Every answer is verified. Whatever goes wrong on the way is tried again until the call's time is
 * up.
 */
export class Connection extends Store implements Sealing {
  readonly #sealer: Sealer;
  readonly #transport: Transport;
  #liveHandleOf: ((service: unknown) => unknown) | undefined;
  #lists: ListHandles | undefined;
  protected readonly openEvents: OpenEvents = (options) => eventStream(this.#transport, options);

  /** For `connect`. */
  constructor(transport: Transport) {
    super();
    this.#transport = transport;
    this.#sealer = new Sealer(transport.sealing);
  }

  /** What a service sees as `caller`: the client's public key in hexadecimal, or the id of its user. */
  get id(): string {
    return this.#transport.id;
  }

  /** The user for whom the connection acts. Undefined without the option `certificate`. */
  get user(): ConnectedUser | undefined {
    if (this.#transport.user === undefined) return undefined;
    const { organisation, user, roles, expiresAt } = this.#transport.user.certificate();
    return { organisation, user, roles, expiresAt };
  }

  /**
   * Ends the certified key in the cluster, for all its connections. The user's other keys stay valid. This
   * connection closes even if the call rejects.
   */
  async signOut(): Promise<void> {
    const { user } = this.#transport;
    if (user === undefined)
      throw new DestinyError(
        "BAD_CONFIGURATION",
        "only a connection with a certificate can sign out: use close()",
      );
    try {
      await user.signOut();
    } catch (error) {
      throw toDestinyError(error);
    } finally {
      await this.close();
    }
  }

  /** Sets a key's value; text is stored as UTF-8. Gives whether the key had a value before. */
  put(key: string, value: string | Uint8Array, options?: PutOptions): Call<boolean> {
    if (options?.lease !== undefined) return this.putWithLease(key, value, options);
    return this.#write(() => encodePutCommand(key, bytesOf(value)), options);
  }

  /**
   * A key's value as text, undefined if it has none. It is as new as the call: all that was answered before
   * is in it.
   */
  get(key: string, options?: CallOptions): Call<string | undefined> {
    return this.execute(() => get(key), text, options);
  }

  /** A key's value as bytes, undefined if it has none. */
  getBytes(key: string, options?: CallOptions): Call<Uint8Array | undefined> {
    return this.execute(() => get(key), bytes, options);
  }

  /** Removes a key. Gives whether it had a value. */
  delete(key: string, options?: CallOptions): Call<boolean> {
    return this.#write(() => encodeOperation(OperationKind.Command, encodeDelete(key)), options);
  }

  /**
   * The events that the service's commands have emitted, and then each new one: in order, verified, with no
   * gap and none twice. The stream waits while the cluster cannot be reached. It ends on `break`, by its
   * signal, and when the connection closes. It throws `OTHER_VERSION` at an event of a version that the
   * definition cannot read. Pass null to read the events of whichever service the cluster runs.
   */
  events<Events = Readonly<Record<string, unknown>>>(
    service: { readonly name: string; readonly eventTypes?: Events } | null,
    options?: EventOptions,
  ): AsyncIterableIterator<EmittedEvent<Events>> {
    return serviceEvents(this.#transport, service, options) as AsyncIterableIterator<EmittedEvent<Events>>;
  }

  /**
   * The service's queries as live queries: `db.live(ledger).balance()` gives the verified result, and a new one
   * whenever it changes. Equal calls give the same object.
   */
  live<Commands, Queries, Events, State>(
    service: DefinedService<Commands, Queries, Events, State>,
  ): LiveQueries<Queries> {
    this.#liveHandleOf ??= liveHandles(this.#transport);
    return this.#liveHandleOf(service) as LiveQueries<Queries>;
  }

  /**
   * The service's queries that take a range and return its page, as live lists:
   * `db.livePages(board).newest({ limit: 10 })` has the first entries, and `loadMore`. Equal calls give the same object.
   */
  livePages<Commands, Queries, Events, State>(
    service: DefinedService<Commands, Queries, Events, State>,
  ): LiveLists<Queries> {
    this.#lists ??= new ListHandles(this.#transport);
    return this.#lists.of(service) as LiveLists<Queries>;
  }

  /**
   * Resolves when every live query of this connection that has a listener shows a state which contains every command
   * that was answered before this call.
   */
  async catchUp(options?: Pick<CallOptions, "signal" | "timeoutMillis">): Promise<void> {
    await catchUp(this.#transport, () => this.#lists?.replacements(), options);
  }

  /**
   * The service's queries, each giving `{ value, cursor }`. The events after the cursor are exactly those of the
   * commands that the query has not seen.
   */
  withCursor<Commands, Queries, Events, State>(
    service: DefinedService<Commands, Queries, Events, State>,
    options?: CallOptions,
  ): CursorQueries<Queries> {
    const handle = cursorHandle(this.#transport, service, (...call) => this.execute(...call, options));
    return handle as CursorQueries<Queries>;
  }

  seal<Input, Content>(
    schema: SealedSchema<Input, Content>,
    content: NoInfer<Input>,
    options: SealOptions,
  ): Promise<Sealed<Content>> {
    return this.#sealer.seal(schema, content, options);
  }

  open<Input, Content>(
    schema: SealedSchema<Input, Content>,
    value: Sealed<NoInfer<Content>>,
    expected: ExpectedLabel,
  ): Promise<Content> {
    return this.#sealer.open(schema, value, expected);
  }

  tryOpen<Input, Content>(
    schema: SealedSchema<Input, Content>,
    value: Sealed<NoInfer<Content>>,
    expected: ExpectedLabel,
  ): Promise<Opened<Content>> {
    return this.#sealer.tryOpen(schema, value, expected);
  }

  grant<Input, Content>(
    schema: SealedSchema<Input, Content>,
    value: Sealed<NoInfer<Content>>,
    options: SealOptions,
  ): Promise<SealedGrant> {
    return this.#sealer.grant(schema, value, options);
  }

  disclose(value: Sealed, receipt: Receipt): Promise<Disclosure> {
    return this.#sealer.disclose(value, receipt);
  }

  /**
   * For a program that calls a service without its definition: rejects if the running version has a sealed value
   * where this argument has none. The argument is not sent.
   */
  checkSealed(name: string, argument: unknown): Promise<void> {
    return this.#sealer.check(name, argument);
  }

  /** Has an operation executed that is neither of the store nor of a defined service. */
  execute<T>(prepare: () => Operation, reading: Reading<T>, options?: CallOptions): Call<T> {
    const checkAndPrepare = (): Operation => {
      checkCallOptions(options);
      return prepare();
    };
    return execute(this.#transport, checkAndPrepare, reading, options);
  }

  /**
   * Stores bytes at the replicas, outside the history. Gives the reference when enough replicas have them. The
   * upload expires unless a command of the same caller takes the reference within an hour.
   */
  upload(source: UploadSource, options: SealedUploadOptions): Promise<SealedAttachment>;
  upload(source: UploadSource, options?: UploadOptions): Promise<Attachment>;
  upload(source: UploadSource, options?: UploadOptions): Promise<Attachment> {
    return upload(this.#transport, source, options);
  }

  /** Reads an attachment, and opens a sealed one: `await db.download(reference).save("terms.pdf")`. */
  download(reference: Attachment | SealedAttachment, options?: DownloadOptions): Download {
    return download(this.#transport, reference, options);
  }

  /** Lets further readers open a sealed attachment, once a command has passed the grant to `addReaders`. */
  grantAttachment(reference: SealedAttachment, options: SealOptions): Promise<SealedGrant> {
    return grantAttachment(this.#transport, reference, options);
  }

  /** Evidence of an attachment's content for `destiny verify`. The receipt's argument or result must have the reference. */
  discloseAttachment(reference: Attachment | SealedAttachment, receipt: Receipt): Download {
    return discloseAttachment(this.#transport, reference, receipt);
  }

  /** Ends the connection. Calls that have not settled reject with the code `CLOSED`. */
  close(): Promise<void> {
    this.#sealer.close();
    return this.#transport.close();
  }

  /** For `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #write(encode: () => Uint8Array, options: CallOptions | undefined): Call<boolean> {
    const prepare = (): Operation => ({
      bytes: encode(),
      resultBytesMax: FLAG_RESULT_BYTES,
    });
    return this.execute(prepare, existed, options);
  }
}

function checkCallOptions(options: CallOptions | undefined): void {
  checkOptionNames(options, CALL_NAMES, unknownCallOption);
}

function unknownCallOption(message: string): DestinyError {
  const advice = "Nothing was sent. For a conditional write, use compareAndSwap or transaction";
  return badArgument(`${message}. ${advice}`);
}

function get(key: string): Operation {
  return { bytes: encodeOperation(OperationKind.Query, encodeGet(key)) };
}

function decodeText(result: Uint8Array): string | undefined {
  const value = decodeValue(result);
  if (value === undefined) return undefined;
  try {
    return decodeUtf8(value);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new DestinyError("NOT_TEXT", "the value is no text in UTF-8: read it with getBytes", {
      cause: error,
    });
  }
}
