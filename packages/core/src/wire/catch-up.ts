import { DIGEST_BYTES, type Digest, type View } from "../kernel/ids.ts";
import { digest, list, messageOf, u48, value } from "./fields.ts";
import type { MessageTable } from "./message-table.ts";
import { type Message, MessageKind } from "./messages.ts";
import type { Value } from "./value.ts";

/** The maximum number of digests in one {@link FetchBodies}. */
export const BODIES_MAX = 64;

/** Asks for values by their digests. */
export class FetchBodies implements Message {
  readonly kind: MessageKind = MessageKind.FetchBodies;
  readonly digests: readonly Digest[];

  constructor(digests: readonly Digest[]) {
    this.digests = digests;
  }
}

/** A value, in answer to {@link FetchBodies}. */
export class Body implements Message {
  readonly kind: MessageKind = MessageKind.Body;
  readonly value: Value;

  constructor(value: Value) {
    this.value = value;
  }
}

/** Asks for the NewView of a view and the evidence that the view is established. */
export class FetchNewView implements Message {
  readonly kind: MessageKind = MessageKind.FetchNewView;
  readonly view: View;

  constructor(view: View) {
    this.view = view;
  }
}

/**
 * The messages by which a replica fetches values and views that it has missed, in every agreement protocol.
 */
export const CATCH_UP_MESSAGES: MessageTable = {
  [MessageKind.FetchBodies]: {
    name: "FetchBodies",
    limited: true,
    ...messageOf(
      { digests: list(digest, BODIES_MAX, DIGEST_BYTES) },
      ({ digests }) => new FetchBodies(digests),
    ),
  },
  [MessageKind.Body]: {
    name: "Body",
    roles: ["answer"],
    ...messageOf({ value }, (fields) => new Body(fields.value)),
  },
  [MessageKind.FetchNewView]: {
    name: "FetchNewView",
    limited: true,
    ...messageOf({ view: u48 }, ({ view }) => new FetchNewView(view)),
  },
};
