// biome-ignore lint/performance/noBarrelFile: released programs import these names from here.
export {
  /** @deprecated Calls of `destiny` reject with a `DestinyError` of the code `CLOSED`. @public */
  ClosedError,
  /** `fetchEntry` rejects with this error. @public */
  ConnectError,
  /** @deprecated Calls of `destiny` reject with a `DestinyError` of the code `TIMEOUT`. @public */
  DeadlineError,
  /** @deprecated Use the message of a `DestinyError`. @public */
  describeRefusal,
  /** @deprecated Calls of `destiny` reject with a `DestinyError` of the code `OVERLOADED`. @public */
  OverloadedError,
  /** @deprecated Calls of `destiny` reject with a `DestinyError` of the code `REFUSED`. @public */
  RefusedError,
  /** @deprecated Calls of `destiny` reject with a `DestinyError` of the code `KEY_IN_USE`. @public */
  SupersededError,
  /** `fetchEntry` rejects with this error. @public */
  UnprovenError,
} from "../client-errors.ts";
