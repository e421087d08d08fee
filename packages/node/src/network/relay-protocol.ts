/** Who dials: a replica by its member number, or a client by its region. */
export type Caller = { readonly member: number } | { readonly region: number };

/** What a caller tells the relay first, as one line of JSON. */
export interface Call {
  readonly from: Caller;
  readonly host: string;
  readonly port: number;
}

/** The one byte with which the relay answers a call. */
export const Answer = {
  /** All further bytes go to the target and come from it. */
  Connected: 1,
  Refused: 2,
  /** The relay does not carry this connection: the caller dials the target itself. */
  Direct: 3,
} as const;

/** The delays of a connection in milliseconds: from the caller, and to the caller. */
export interface Route {
  readonly there: number;
  readonly back: number;
  /**
   * The rate of a member's link, and the members at the two ends. A client has no limited link of its own.
   */
  readonly limit?: { readonly mbit: number; readonly caller: number | null; readonly target: number };
}
