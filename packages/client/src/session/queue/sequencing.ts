/**
 * How the operations of one call depart from the order of their lane. All attempts of a call pass the
 * same object.
 */
export interface Sequencing {
  /** Whether the operation is sent before the queued ones, as the renewal of a lease is. */
  readonly isUrgent?: boolean;
  /** Whether the operation may now execute a second time, outside the order of the connection's calls. */
  readonly mayRepeat?: () => boolean;
  /**
   * For a call that may have to be sent again: later operations wait until the call has ended, so that none
   * overtakes it.
   */
  readonly barrier?: {
    /** Asked when the operation is sent. If false, the operation is sent like any other. */
    isNeeded(): boolean;
    /** Resolves when the call has ended in any way. */
    readonly ended: Promise<void>;
  };
}
