const SCHEME = /^bearer\s+/i;
/**
 * The beginning of a line of a shell script, an environment file, YAML or a header. A `=` before a `=` is the
 * padding of base64.
 */
const ASSIGNMENT =
  /^(?:export\s+|set\s+|\$env:)?(?:[\w.-]*token(?:[_.-]?(?:\d+|old|new|next|previous))?|authorization)\s*[:=](?!=)\s*/i;
const QUOTED = /^(?:"(.*)"|'(.*)'|`(.*)`|[“„](.*)[”“]|‘(.*)’)$/;

/**
 * A bearer token without what people save or paste around it: spaces, `TOKEN=`, quotation marks and `Bearer`.
 */
export function bareToken(text: string): string {
  const value = text.trim().replace(ASSIGNMENT, "").replace(SCHEME, "");
  return value.replace(QUOTED, "$1$2$3$4$5").replace(SCHEME, "");
}

/** Whether a text has only characters that a token in a header can have. */
export function hasTokenCharacters(text: string): boolean {
  return /^[\x21-\x7e]*$/.test(text);
}
