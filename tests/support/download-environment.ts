/** The environment for a program that downloads packages. tools/temporary-folder.mjs hides the certificates from all others. */
export function downloadEnvironment(): NodeJS.ProcessEnv {
  return { NODE_EXTRA_CA_CERTS: process.env["DESTINY_DOWNLOAD_CA_CERTS"], ...process.env };
}
