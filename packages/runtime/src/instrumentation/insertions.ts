// Instrumentation only inserts text, without line breaks and between two marks. So whatever shows a program its own
// code can show the original.
import type * as Acorn from "acorn";

/** The name under which instrumented code finds `realm/inside/metering/runtime.ts`. */
export const RUNTIME = "$destiny";

/** The space keeps a division sign before the mark from beginning a comment. */
const OPENING = " /*<$*/";
const CLOSING = "/*$>*/";
/** The text of an arrow function ends inside an insertion. */
const INSERTION = / \/\*<\$\*\/.*?(?:\/\*\$>\*\/|$)/g;
/** How V8 prints a call of {@link labelledCall}. */
const PRINTED_CALL = /\$destiny\[\("(.*?)" , "\w+"\)\](?:\(\.\.\.\))?(?:\?\.\$destiny)?/g;
/** V8 says more about a call that gives no iterable than about another expression. */
const PRINTED_ITERABLE =
  /^\$destiny\[\("(.*?)(\(\.\.\.\))?" , "(?:iterated|exhausted|listed)"\)\]( is not a function or its return value)/;
/** A longer message has a client's text, on which the patterns could take quadratic time. */
const MESSAGE_LENGTH_MAX = 4_096;
const PRINTED_METHOD = '"method")](...)';

/** The texts with which modules have last been evaluated, by the names that their files have in a stack. */
export const RUNNING_TEXTS: Map<string, string> = new Map();

/** Texts to insert into a source. Those at one position keep the order in which they were added. */
export class Insertions {
  readonly #added: { readonly at: number; text: string }[] = [];

  /** The text of the result can be set later. */
  add(at: number, text = ""): { text: string } {
    const insertion = { at, text };
    this.#added.push(insertion);
    return insertion;
  }

  applyTo(source: string): string {
    let result = "";
    let from = 0;
    for (const { at, text } of this.#added.sort((a, b) => a.at - b.at)) {
      if (text === "") continue;
      result += source.slice(from, at) + OPENING + text + CLOSING;
      from = at;
    }
    return result + source.slice(from);
  }
}

/** Whether a function's source has insertions, as that of every function of a counted program has. */
export function isInstrumented(source: string): boolean {
  return source.includes(OPENING);
}

/** A part of an instrumented source as it was before. */
export function withoutInsertions(text: string): string {
  return text.replaceAll(INSERTION, "");
}

/** A line of a stack with the column that its place had before the instrumentation. */
export function withOriginalColumn(frame: string): string {
  return frame.replace(/((?:file:)?\/[^(]*):(\d+):(\d+)(?=\)?$)/, (place, file, line, column) => {
    const text = RUNNING_TEXTS.get(file)?.split("\n", Number(line) + 1)[Number(line)];
    if (text === undefined) return place;
    return `${file}:${line}:${withoutInsertions(text.slice(0, column - 1)).length + 1}`;
  });
}

/**
 * The beginning of a call of the runtime around an expression. V8 quotes the call in messages such as
 * `items.map is not a function`, so the call has a label from which {@link restoreMessage} takes the expression.
 */
export function labelledCall(name: string, expression: Acorn.AnyNode): string {
  return `${RUNTIME}[${JSON.stringify(printed(expression))},"${name}"](`;
}

/** Gives an error of V8 the message that it has without instrumentation. */
export function restoreMessage(error: Error): void {
  const { message } = error;
  if (typeof message !== "string" || message.length > MESSAGE_LENGTH_MAX) return;
  if (!message.includes(RUNTIME)) return;
  const withCalls = message
    .replace(PRINTED_ITERABLE, (_, label, call, more) => (call ? label + more : label))
    .replace(`${PRINTED_METHOD}.call`, PRINTED_METHOD);
  Reflect.set(error, "message", withCalls.replaceAll(PRINTED_CALL, "$1"));
}

/** An expression as V8 quotes it in a message. */
export function printed(node: Acorn.AnyNode): string {
  switch (node.type) {
    case "Identifier":
      return node.name;
    case "PrivateIdentifier":
      return `#${node.name}`;
    case "ThisExpression":
      return "this";
    case "ParenthesizedExpression":
    case "ChainExpression":
      return printed(node.expression);
    case "CallExpression":
      return `${printed(node.callee)}(...)`;
    case "BinaryExpression":
    case "LogicalExpression":
      return `(${printed(node.left)} ${node.operator} ${printed(node.right)})`;
    case "ArrayExpression":
      return `[${node.elements.map((each) => (each ? printed(each) : ""))}]`;
    case "SpreadElement":
      return `(...${printed(node.argument)})`;
    case "MemberExpression":
      return node.computed
        ? `${printed(node.object)}[${printed(node.property)}]`
        : `${printed(node.object)}${node.optional ? "?." : "."}${printed(node.property)}`;
    default:
      return node.type === "Literal" && /^"?[\w .]{0,40}"?$/.test(String(node.raw))
        ? String(node.raw)
        : "(intermediate value)";
  }
}
