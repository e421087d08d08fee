// npm ignores a lock file inside a packed file. So the file contains the dependencies that are equal on all
// platforms, and its manifest names the exact version of each package that the others need.

type Ranges = Record<string, string>;

/** An entry of `packages` in package-lock.json. */
export interface LockedPackage {
  readonly version?: string;
  readonly dependencies?: Ranges;
  readonly optionalDependencies?: Ranges;
  readonly peerDependencies?: Ranges;
  readonly optional?: boolean;
  /** Present in a package for one platform. Its parent names its exact version. */
  readonly os?: readonly string[];
}

/** By folder. The project's own folder is "". */
type Lock = Readonly<Record<string, LockedPackage>>;

interface LockedDependencies {
  /** The folders that the packed file must contain. */
  readonly bundledFolders: string[];
  /** The fields for its manifest. */
  readonly fields: { dependencies: Ranges; optionalDependencies: Ranges; bundleDependencies: string[] };
}

const MODULES = "node_modules/";

/** Says how a packed file makes npm install the versions of a lock file. */
export function lockDependencies(lock: Lock): LockedDependencies {
  const closures = dependenciesOf(lock, "").map((folder) => closureOf(lock, folder));
  const isPortable = (folder: string): boolean => lock[folder]?.os === undefined;
  const bundled = new Set(closures.filter((folders) => folders.every(isPortable)).flat());
  const all = [...new Set(closures.flat())].filter(isPortable).sort();
  const unnameable = all.find((folder) => isNested(folder) && !bundled.has(folder));
  if (unnameable !== undefined)
    throw new Error(`${unnameable} can be neither bundled nor named in the manifest`);

  const top = all.filter((folder) => !isNested(folder));
  const versionsOf = (isOptional: boolean): Ranges =>
    Object.fromEntries(
      top
        .filter((folder) => (lock[folder]?.optional === true) === isOptional)
        .map((folder) => [nameOf(folder), lock[folder]?.version ?? ""]),
    );
  const bundledFolders = top.filter((folder) => bundled.has(folder));
  return {
    bundledFolders,
    fields: {
      dependencies: versionsOf(false),
      optionalDependencies: versionsOf(true),
      bundleDependencies: bundledFolders.map(nameOf),
    },
  };
}

/** A package's folder, and those of all packages that it needs. */
function closureOf(lock: Lock, folder: string): string[] {
  const folders = new Set([folder]);
  for (const each of folders) for (const dependency of dependenciesOf(lock, each)) folders.add(dependency);
  return [...folders];
}

function dependenciesOf(lock: Lock, folder: string): string[] {
  const { dependencies, optionalDependencies, peerDependencies } = lock[folder] ?? {};
  const names = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies });
  return names.flatMap((name) => findFrom(lock, folder, name) ?? []);
}

/** The folder in which Node finds a package that the one in `folder` imports. */
function findFrom(lock: Lock, folder: string, name: string): string | undefined {
  const own = `${folder === "" ? "" : `${folder}/`}${MODULES}${name}`;
  if (own in lock) return own;
  if (folder === "") return undefined;
  return findFrom(lock, folder.slice(0, Math.max(0, folder.lastIndexOf(`/${MODULES}`))), name);
}

function isNested(folder: string): boolean {
  return folder.includes(`/${MODULES}`);
}

function nameOf(folder: string): string {
  return folder.slice(MODULES.length);
}
