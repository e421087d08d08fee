import type { Receipt } from "@destiny/client/evidence/receipt";
import type { Disclosure } from "@destiny/client/sealed/disclosure";
import type { SealedSchema } from "@destiny/core/service/calling/sealed";
import type {
  ExpectedLabel,
  Sealed,
  SealedGrant,
  SealedReader,
} from "@destiny/core/service/values/declared/sealed-value";

/** What a value is sealed for. */
export interface SealOptions {
  /** What the value belongs to, such as the id of a tender. Everybody sees this text. */
  readonly entry: string;
  /** Who can open the value. The writer can only if it is among them. */
  readonly readers: readonly SealedReader[];
}

/**
 * The content of a sealed value, or why there is none. `forbidden`: the value is for others. `invalid`: its writer
 * has sealed something wrong, or it belongs elsewhere. `unavailable`: the key cannot be used at present.
 */
export type Opened<Content> =
  | { readonly status: "opened"; readonly value: Content; readonly message?: undefined }
  | {
      readonly status: "forbidden" | "invalid" | "unavailable";
      readonly value?: undefined;
      readonly message: string;
    };

/** What a client does with sealed values. All but `seal` need a sign-in at a gateway, or the option `sealingKey`. */
export interface Sealing {
  /** Checks the content against its schema, and encrypts it for the readers. Pass the result in a call. */
  seal<Input, Content>(
    schema: SealedSchema<Input, Content>,
    content: NoInfer<Input>,
    options: SealOptions,
  ): Promise<Sealed<Content>>;
  /**
   * The content of a value, which fits its schema. Rejects with `FORBIDDEN` if the value is for others, and with
   * `BAD_SEALED_VALUE` if it is invalid or its label is not as expected.
   */
  open<Input, Content>(
    schema: SealedSchema<Input, Content>,
    value: Sealed<NoInfer<Content>>,
    expected: ExpectedLabel,
  ): Promise<Content>;
  /**
   * As `open`, for lists: no value makes it reject. Equal calls give the same promise, as React's `use` demands.
   * A value that has not opened is tried again by a call after five seconds.
   */
  tryOpen<Input, Content>(
    schema: SealedSchema<Input, Content>,
    value: Sealed<NoInfer<Content>>,
    expected: ExpectedLabel,
  ): Promise<Opened<Content>>;
  /** Lets further readers open a value of this entry, once a command has passed the grant to `addReaders`. */
  grant<Input, Content>(
    schema: SealedSchema<Input, Content>,
    value: Sealed<NoInfer<Content>>,
    options: SealOptions,
  ): Promise<SealedGrant>;
  /** Evidence of a value's content for `verifyDisclosure`. The receipt's argument or result must have the value. */
  disclose(value: Sealed, receipt: Receipt): Promise<Disclosure>;
}
