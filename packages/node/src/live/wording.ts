/** Names replicas in a sentence: "Replica 2", "Replicas 0 and 3", "Replicas 0, 3 and 4". */
export function formatReplicaNames(ids: readonly number[]): string {
  const sorted = [...ids].sort((a, b) => a - b);
  const last = sorted.pop();
  return sorted.length === 0 ? `Replica ${last}` : `Replicas ${sorted.join(", ")} and ${last}`;
}

/** Formats a duration in seconds, minutes or hours, with a non-breaking space before the unit. */
export function formatDuration(seconds: number): string {
  if (seconds < 120) return `${seconds}\u00A0s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 120) return `${minutes}\u00A0min`;
  return `${Math.floor(minutes / 60)}\u00A0h`;
}

/** Formats bytes per second in Mbit/s, the unit in which links are sold. */
export function formatRate(bytesPerSecond: number): string {
  return `${shortNumber(bytesPerSecond / 125_000)} Mbit/s`;
}

export function formatMillis(millis: number): string {
  return `${shortNumber(millis)} ms`;
}

function shortNumber(value: number): string {
  return value.toFixed(value < 10 && value > 0 ? 1 : 0);
}
