import { Buffer as NodeBuffer } from "node:buffer";
import { TextDecoder as NodeDecoder, TextEncoder as NodeEncoder } from "node:util";
import { countSizeSteps } from "../../metering/counting.ts";
import { textOf } from "./conversions.ts";
import { callMethod, callNode, forNode, KEPT_STEPS, sizeOf } from "./node-calls.ts";
import { refuseUnlisted } from "./unlisted.ts";

/** The realm's `TextEncoder`. */
export class TextEncoder {
  get encoding(): string {
    return "utf-8";
  }

  encode(text: unknown = ""): Uint8Array {
    return new globalThis.Uint8Array(callMethod(NodeBuffer, "from", [textOf(text)], 0.5) as Uint8Array);
  }

  encodeInto(text: unknown, target: unknown): object {
    return { ...(callMethod(new NodeEncoder(), "encodeInto", [text, target], 0.5) as object) };
  }
}

/** The realm's `TextDecoder`. Other encodings than Unicode's depend on the version and the build of Node. */
export class TextDecoder {
  readonly encoding: string;
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;
  readonly #decoder: NodeDecoder;
  #isAtStart = true;

  constructor(label: unknown = "utf-8", options?: { fatal?: unknown; ignoreBOM?: unknown }) {
    const name = textOf(label);
    if (!/^utf-?8$|^utf-16(le)?$/i.test(name)) refuseUnlisted(`TextDecoder for ${name}`);
    const flags = { fatal: Boolean(options?.fatal), ignoreBOM: Boolean(options?.ignoreBOM) };
    countSizeSteps(KEPT_STEPS.nativeObject / 3);
    // Some versions of Node also drop a byte order mark that is not the first character of a stream.
    const passed = { ...flags, ignoreBOM: true };
    this.#decoder = callNode("TextDecoder", 200, () => new NodeDecoder(name, passed));
    this.encoding = this.#decoder.encoding;
    this.fatal = flags.fatal;
    this.ignoreBOM = flags.ignoreBOM;
  }

  decode(input?: unknown, options?: { stream?: unknown }): string {
    const bytes = forNode(input);
    const stream = Boolean(options?.stream);
    const wasAtStart = this.#isAtStart;
    // An error ends the stream.
    this.#isAtStart = true;
    const text = callNode("decode()", sizeOf(bytes), () => this.#decoder.decode(bytes, { stream }));
    this.#isAtStart = !stream || (wasAtStart && text === "");
    return !this.ignoreBOM && wasAtStart && text.startsWith("\ufeff") ? text.slice(1) : text;
  }
}
