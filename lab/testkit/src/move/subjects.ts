// One service of each kind, with data that takes several steps to move.
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeDelete, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { PagedState, Service } from "@destiny/core/service/interface/service";
import { Convertible } from "@destiny/core/service/versions/convertible";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";

/** A service that maps the numbers below `size` to texts, and its encoded operations. */
export interface Subject {
  readonly name: string;
  readonly size: number;
  /** The length of the texts with which the service is filled. */
  readonly length: number;
  create(): Service;
  set(number: number, text: string): Uint8Array;
  remove(number: number): Uint8Array;
  read(number: number): Uint8Array;
}

const asCommand = (body: Uint8Array): Uint8Array => encodeOperation(OperationKind.Command, body);
const keyOf = (number: number): string => `${["a", "é", "📦"][number % 3]}${number}`;

const ledger = defineService({
  name: "ledger",
  collections: {
    rows: collection<{ text: string; length: number }>()
      .withIndexes({ byLength: ({ length }) => length })
      .withSums("length"),
  },
  commands: {
    set: ({ rows }, [key, text]: [string, string]) => void rows.set(key, { text, length: text.length }),
    remove: ({ rows }, key: string) => rows.delete(key),
    read: ({ rows }, key: string) => [
      rows.get(key) ?? null,
      [...rows.keys({ from: key, limit: 3 })],
      [...rows.index("byLength").keys({ reverse: true, limit: 3 })],
      [rows.size, rows.sum("length")],
    ],
  },
});

const nextLedger = defineService({
  name: "ledger",
  version: 2,
  previous: ledger,
  collections: { rows: collection<number>().withIndexes({ byValue: (value) => -value }) },
  convertEach: { rows: ({ length }) => length },
  commands: {
    highest: ({ rows }) => [rows.size, [...rows.index("byValue").entries({ limit: 2 })]],
  },
});

const list = defineService({
  name: "list",
  initial: () => ({ texts: {} as Record<number, string> }),
  commands: {
    set({ texts }, [number, text]: [number, string]) {
      texts[number] = text;
    },
    remove: ({ texts }, number: number) => delete texts[number],
    read: ({ texts }, number: number) => texts[number] ?? null,
  },
});

/** Has a page for each number, and lists the changed pages in the order of their changes. */
class OwnPages implements Service {
  #texts = new Array<string>(OWN_PAGES.size).fill("");
  #dirty = new Set(this.#texts.keys());
  readonly state: PagedState = {
    pageCount: OWN_PAGES.size,
    takeDirty: () => {
      const dirty = [...this.#dirty];
      this.#dirty.clear();
      return dirty;
    },
    page: (index) => encodeUtf8(this.#texts[index] ?? ""),
    load: (pages) => {
      this.#texts = pages.map((page) => decodeUtf8(page));
      this.#dirty = new Set(this.#texts.keys());
    },
  };

  apply(command: Uint8Array): Uint8Array {
    const [number, text]: [number, string?] = JSON.parse(decodeUtf8(command));
    if (text === undefined) return encodeUtf8(this.#texts[number] ?? "");
    this.#texts[number] = text;
    this.#dirty.add(number);
    return new Uint8Array(0);
  }

  query(question: Uint8Array): Uint8Array {
    return question;
  }
}

export const COLLECTIONS: Subject = {
  name: "collections",
  size: 500,
  length: 4_000,
  create: () => ledger.create(),
  set: (number, text) => asCommand(ledger.command("set", [keyOf(number), text])),
  remove: (number) => asCommand(ledger.command("remove", keyOf(number))),
  read: (number) => asCommand(ledger.command("read", keyOf(number))),
};

/** The next version of {@link COLLECTIONS}, whose entries are the lengths of the texts. */
export const NEXT_COLLECTIONS = {
  convert: (running: Service): void => new Convertible(running, [ledger, nextLedger]).prepare("2")(),
  create: (): Service => nextLedger.create(),
  highest: (): Uint8Array => asCommand(nextLedger.command("highest")),
};

export const STORE: Subject = {
  name: "the store",
  size: 2_000,
  length: 20,
  create: () => new KeyValue(),
  set: (number, text) => asCommand(encodePut(keyOf(number), encodeUtf8(text))),
  remove: (number) => asCommand(encodeDelete(keyOf(number))),
  read: (number) => encodeOperation(OperationKind.Query, encodeGet(keyOf(number))),
};

const PLAIN_STATE: Subject = {
  name: "a plain state",
  size: 50,
  length: 25_000,
  create: () => list.create(),
  set: (number, text) => asCommand(list.command("set", [number, text])),
  remove: (number) => asCommand(list.command("remove", number)),
  read: (number) => asCommand(list.command("read", number)),
};

const OWN_PAGES: Subject = {
  name: "own pages",
  size: 400,
  length: 1_500,
  create: () => new OwnPages(),
  set: (number, text) => asCommand(encodeUtf8(JSON.stringify([number, text]))),
  remove: (number) => asCommand(encodeUtf8(JSON.stringify([number, ""]))),
  read: (number) => asCommand(encodeUtf8(JSON.stringify([number]))),
};

export const SUBJECTS: readonly Subject[] = [COLLECTIONS, STORE, PLAIN_STATE, OWN_PAGES];
