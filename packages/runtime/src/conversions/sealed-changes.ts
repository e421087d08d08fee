import type { SealedShape, ServiceVersion } from "@destiny/core/service/versions/versions";

/** One warning for each sealed name whose values `next` may be unable to open. */
export function warningsOfSealed(running: ServiceVersion, next: ServiceVersion): string[] {
  const before = running.sealedShapes?.() ?? [];
  const after = before.length === 0 ? undefined : next.sealedShapes?.();
  if (after === undefined) return [];
  return [...new Set(before.map(({ subject }) => subject))].flatMap((subject) => {
    const shapes = shapesIn(after, subject);
    if (shapes.length === 0)
      return (
        `the ${subject} is no longer declared. What is stored opens only under that name, ` +
        "and no conversion can change the name: keep the declaration while such data is read"
      );
    if (shapes.join() === shapesIn(before, subject).join()) return [];
    return (
      `the content of the ${subject} has another schema. No conversion reaches sealed content, so that schema must ` +
      "still accept all earlier contents: make new members optional, or use a union with the earlier schema"
    );
  });
}

/** The sealed values of a version whose contents have no JSON Schema. */
export function uncomparedSealed(version: ServiceVersion): string[] {
  const shapes = version.sealedShapes?.() ?? [];
  return [...new Set(shapes.flatMap(({ subject, shape }) => (shape === null ? subject : [])))];
}

/** Several declarations may have one name. */
function shapesIn(all: readonly SealedShape[], subject: string): string[] {
  return [...new Set(all.flatMap((each) => (each.subject === subject ? String(each.shape) : [])))].sort();
}
