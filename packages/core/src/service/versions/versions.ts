import type { DeclaredJobs } from "../calling/job-declarations.ts";
import type { CallLimits } from "../interface/call-limits.ts";
import { IN_PLACE_ADVICE } from "../interface/in-place-advice.ts";
import type { Service, ServiceId } from "../interface/service.ts";
import type { StandardSchema } from "../values/standard-schema.ts";
import type { Contract } from "./contract.ts";
import type { Convert, StoredForm } from "./conversion.ts";
import type { Transition } from "./transition.ts";

/**
 * The form in which a version stores its data, and the function that converts the previous version's data.
 */
export interface Succession {
  readonly form: StoredForm;
  readonly convert: Convert | undefined;
}

/** How a version that is edited in place gets its predecessor. */
export interface InPlace {
  /** The version with the next lower number. */
  readonly follows: ServiceId;
  /** Whether the definition converts stored data, which it can do only with its predecessor. */
  readonly converts: boolean;
  /** The members of the definition that concern the predecessor. */
  readonly declared?: Readonly<
    Partial<Record<"fromPrevious" | "unversioned" | "convertEach" | "repairEach", unknown>>
  >;
  /** The same version, as if its definition named this `previous`. Throws a TypeError if the two do not fit. */
  after(previous: ServiceVersion | undefined): ServiceVersion;
}

/** A declaration of a sealed value or a sealed attachment. */
export interface SealedShape {
  readonly kind: "value" | "attachment";
  readonly name: string;
  /** Undefined for an attachment. */
  readonly content: StandardSchema | undefined;
}

/** One version of a service, as far as a replica needs it. `defineService` returns such an object. */
export interface ServiceVersion extends ServiceId {
  create(): Service;
  /** Makes a service that another evaluation of this definition has created run this evaluation's functions. */
  lendFunctions?(service: Service): void;
  readonly allow?: Service["allow"];
  readonly rules?: Service["rules"];
  readonly recurring?: Service["recurring"];
  readonly jobs?: DeclaredJobs | undefined;
  /** The limits of a call in the realm. */
  readonly callLimits?: CallLimits | undefined;
  /** The version from which a cluster can be upgraded to this one. */
  readonly previous?: ServiceVersion | undefined;
  /** Present if the version has a whole number above 1 and no `previous`. */
  readonly inPlace?: InPlace | undefined;
  /** How the replica converts data for this version. Like the following members, it is absent for the store. */
  readonly succession?: Succession | undefined;
  /** What the definition says about the version before. */
  readonly transition?: Transition | undefined;
  /** The version's calls and events. */
  readonly contract?: Contract | undefined;
  /** The roles that the version declares. */
  readonly roles?: readonly string[] | undefined;
  /** Whether the version declares `channels`. */
  readonly hasChannels?: boolean | undefined;
  /** What the version declares as sealed. */
  sealedShapes?(): SealedShape[];
}

/** A version and all that precede it, the oldest first. */
export function lineOf(newest: ServiceVersion): ServiceVersion[] {
  return newest.previous === undefined ? [newest] : [...lineOf(newest.previous), newest];
}

/** Throws a TypeError unless a version can follow the one that it names as `previous`. */
export function checkSuccession({ name, version, previous, succession }: ServiceVersion): void {
  const subject = `version ${version} of ${name}`;
  if (previous === undefined) {
    if (succession?.convert === undefined) return;
    throw new TypeError(
      `${subject} has convert, and needs previous: the version whose data is converted. ${IN_PLACE_ADVICE}`,
    );
  }
  if (previous?.succession === undefined)
    throw new TypeError(`previous in ${subject} must be what defineService returns`);
  if (previous.inPlace?.converts)
    throw new TypeError(
      `${subject} names as previous a version that is edited in place: build that version, and leave previous out`,
    );
  if (previous.name !== name)
    throw new TypeError(`${subject} follows a service called ${previous.name}: all versions have one name`);
  if (lineOf(previous).some((each) => each.version === version))
    throw new TypeError(`${subject} follows a version with the same number: give each version its own`);
  if (succession?.convert !== undefined && typeof succession.convert !== "function")
    throw new TypeError(`convert in ${subject} must be a function`);
  if (previous.succession.form.kind !== succession?.form.kind)
    checkChangeOfForm(subject, previous.version, succession);
}

function checkChangeOfForm(subject: string, before: string, succession: Succession | undefined): void {
  if (succession?.form.kind !== "collections")
    throw new TypeError(`${subject} must have collections, because version ${before} has them`);
  if (succession.convert === undefined)
    throw new TypeError(
      `${subject} has collections, and version ${before} has none: write convert(collections, before), which copies the old state into them`,
    );
}
