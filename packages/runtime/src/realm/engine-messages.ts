// V8 words some errors differently in each version. A service that catches one gets the part that all versions have.
import { types } from "node:util";

const NO_FUNCTION = " is not a function";
/** V8 cuts a quoted text at this length. */
const SUBJECT_LENGTH_MAX = 100;
/** The fixed price of a catch covers a message of this length. */
const READ_LENGTH_MAX = 16_384;
/** An expression of the program, such as `items.map`, which all versions quote alike. */
const EXPRESSION =
  /^(?!(?:object|bigint|symbol|\w*Error|apply\$\d+)$|Symbol\()(?:[\w$#.?()[\]]|(?<=\(intermediate) )+$/;
/** Since Node 22, V8 puts the type before a value that was called. */
const TYPED_VALUE = /^(?:string "(.*)"|(?:number|boolean|object) (\S+))$/s;

/** Each pattern matches all wordings of one error, and its replacement is the common one. */
const WORDINGS: readonly (readonly [RegExp, string])[] = [
  [/^(The comparison function must be either a function or undefined): .*/s, "$1"],
  [/^(Method \S+ called on incompatible receiver) .*/s, "$1"],
  [/^undefined must be positive$/, "Exponent must be positive"],
  [/^Function\.prototype\.\w+ was called on .*/s, `the value${NO_FUNCTION}`],
];

const ENGINE_PROTOTYPES: readonly unknown[] = [TypeError.prototype, RangeError.prototype];

/** The errors that a service has made, or has caught before. */
const settled = new WeakSet<object>();

function commonWording(message: string): string {
  // Where only one version quotes a whole value, that value is nearly always a callback.
  if (message.length > READ_LENGTH_MAX) return `the value${NO_FUNCTION}`;
  const found = WORDINGS.find(([pattern]) => pattern.test(message));
  if (found !== undefined) return message.replace(...found);
  if (!message.endsWith(NO_FUNCTION)) return message;
  const subject = message.slice(0, -NO_FUNCTION.length).replace(TYPED_VALUE, "$1$2");
  const isExpression =
    subject.length <= SUBJECT_LENGTH_MAX && /^\D/.test(subject) && EXPRESSION.test(subject);
  return (isExpression ? subject : "the value") + NO_FUNCTION;
}

/** Whether an error is a TypeError or a RangeError, and of no subclass. Those of a realm inherit from those of the process. */
function isOfEngineClass(error: Error): boolean {
  const prototype = Object.getPrototypeOf(error);
  if (prototype === null || types.isProxy(prototype)) return false;
  return [prototype, Object.getPrototypeOf(prototype)].some((each) => ENGINE_PROTOTYPES.includes(each));
}

/** Exempts an error that a service has made from {@link rewordMessage}. */
export function keepMessage(error: unknown): void {
  if (types.isNativeError(error)) settled.add(error);
}

/**
 * Changes the message of an error that a service has caught to the wording that is common to all versions of Node.
 * Returns how many characters V8 has copied into it, rounded down so that the wording rarely matters.
 */
export function rewordMessage(error: unknown): number {
  if (!types.isNativeError(error) || settled.has(error) || !isOfEngineClass(error)) return 0;
  settled.add(error);
  const message: unknown = Object.getOwnPropertyDescriptor(error, "message")?.value;
  if (typeof message !== "string") return 0;
  const common = commonWording(message);
  if (common !== message) Reflect.set(error, "message", common);
  return message.length - (message.length % READ_LENGTH_MAX);
}
