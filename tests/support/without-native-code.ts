/** An option of Node with which the native addon does not load. */
export const WITHOUT_ADDON: string = `--import=data:text/javascript,${encodeURIComponent(`const load = process.dlopen;
  process.dlopen = (module, path) => load(module, path.replace(/destiny_bls\\.node$/, "absent.node"));`)}`;
