// Destiny's code for services, as a realm has it.

import { attachment } from "@destiny/core/service/calling/attachment";
import { command, internal, query } from "@destiny/core/service/calling/checked-function";
import { event } from "@destiny/core/service/calling/event-kinds";
import { sealed } from "@destiny/core/service/calling/sealed";
import { sealedAttachment } from "@destiny/core/service/calling/sealed-attachment";
import { collection } from "@destiny/core/service/collections/collection";
import { duplicateKey, indexBuilding } from "@destiny/core/service/collections/errors";
import { type AnyDefinition, buildService } from "@destiny/core/service/defining/define-service";
import { defineModel } from "@destiny/core/service/defining/model";
import { revertedDefinition } from "@destiny/core/service/defining/reverted-definition";
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { refusal } from "@destiny/core/service/values/refusal";
import type { Contract } from "@destiny/core/service/versions/contract";
import { convertCollections, convertSnapshot } from "@destiny/core/service/versions/conversion";
import { entryInspector } from "@destiny/core/service/versions/entry-inspector";
import { nextCollections } from "@destiny/core/service/versions/next-version";
import { moveIntoCollections } from "@destiny/core/service/versions/plain-to-collections";
import { flawOfCommand } from "@destiny/core/service/versions/scheduled-commands";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { currentLoading, refuseAction } from "../loading.ts";
import { meter } from "../metering/meter.ts";
import { METERING_RUNTIME } from "./metering/runtime.ts";
import { countedExport } from "./prices/own-functions.ts";

export {
  convertCollections,
  convertSnapshot,
  entryInspector,
  flawOfCommand,
  METERING_RUNTIME,
  moveIntoCollections,
  nextCollections,
};

/** A module may import these functions for its clients. */
const CLIENT_FUNCTIONS = ["connect", "verifyProof", "verifyReceipt", "verifyDisclosure"];

const definitions = new WeakMap<object, AnyDefinition>();

function define(definition: AnyDefinition, sameAs?: Contract): ServiceVersion {
  const service: ServiceVersion = buildService(definition, sameAs, (joined) => {
    const defined = currentLoading()?.defined;
    defined?.splice(defined.indexOf(service), 1);
    return define(joined);
  });
  definitions.set(service, definition);
  currentLoading()?.defined.push(service);
  return service;
}

function serve(service: unknown): Promise<never> {
  (currentLoading() ?? refuseAction("serve()")).served ??= service;
  return new Promise(() => undefined);
}

const defineService = (definition: AnyDefinition): ServiceVersion => define(definition);

/** What a program in a realm can import from Destiny's packages. */
const PACKAGES: Readonly<Record<string, Record<string, unknown>>> = {
  destiny: {
    collection,
    command,
    defineService,
    event,
    internal,
    query,
    refusal,
    serve,
    defineModel,
    duplicateKey,
    indexBuilding,
    sealed,
    sealedAttachment,
    attachment,
    ...Object.fromEntries(CLIENT_FUNCTIONS.map((name) => [name, () => refuseAction(`${name}()`)])),
    revertTo: (earlier: ServiceVersion, reversion: Partial<AnyDefinition>) =>
      define(revertedDefinition(definitions.get(earlier), reversion), earlier.contract),
  },
  // A stored version may import these.
  "@destiny/core/service/define-service": { defineService },
  "@destiny/node/process/replica-program": {
    replicaProgram: ({ service }: { service?: unknown } = {}) => serve(service),
  },
};
freezeClass(PACKAGES);

const countedPackages = new Map<string, Record<string, unknown>>();

/** The exports of one of Destiny's packages for the running evaluation. Undefined if a program cannot import it. */
export function packageOf(name: string): Record<string, unknown> | undefined {
  const exports = PACKAGES[name];
  if (exports === undefined || !meter.isInstrumented) return exports;
  if (!countedPackages.has(name)) {
    const entries = Object.entries(exports).map(([key, value]) => [key, countedExport(key, value)]);
    countedPackages.set(name, Object.freeze(Object.fromEntries(entries)));
  }
  return countedPackages.get(name);
}
