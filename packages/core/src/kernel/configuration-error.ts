/** An error that the operator must fix, such as a wrong setting, file or port. The message says how. */
export class ConfigurationError extends Error {
  override readonly name = "ConfigurationError";
}
