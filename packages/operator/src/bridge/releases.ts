/** An earlier release that executes data which is too old for this version. */
export interface BridgeRelease {
  readonly version: string;
  /** The commit from which `npm run bridge` builds the release. */
  readonly commit: string;
  /** The feature level to which the release brings data. It executes that level and lower ones. */
  readonly level: number;
  /** The version of Node with which the release was tested. */
  readonly node: string;
}

/** All bridges, the oldest first. */
const BRIDGES: readonly BridgeRelease[] = [
  { version: "0.9.1", commit: "8770456c2", level: 9, node: "26.15.1" },
];

/** The bridges through which data of this feature level passes, in their order. */
export function bridgesFrom(level: number): BridgeRelease[] {
  return BRIDGES.filter((each) => each.level >= level);
}

/** The name of a bridge's packed file. */
export function packedNameOf({ version }: BridgeRelease): string {
  return `destiny-${version}.tgz`;
}
