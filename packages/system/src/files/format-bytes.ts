/** Formats a size in the largest binary unit that it reaches. */
export function formatBytes(bytes: number): string {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.max(
    0,
    units.findLastIndex((_, index) => bytes >= 1_024 ** index),
  );
  return `${Number((bytes / 1_024 ** power).toFixed(1))} ${units[power]}`;
}
