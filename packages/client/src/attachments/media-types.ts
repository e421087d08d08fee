/** The type of bytes about which nothing is known. Browsers save them, and do not show them. */
export const UNKNOWN_TYPE = "application/octet-stream";

const HARMLESS =
  /^(image\/(png|jpeg|gif|webp|avif)|(audio|video)\/(mpeg|mp4|ogg|wav|webm)|text\/(plain|csv)|application\/(pdf|json))$/;

/** A media type in lower case, without parameters such as `charset`. */
export function essenceOf(type: string): string {
  return type.replace(/;.*/s, "").trim().toLowerCase();
}

/**
 * The type under which a browser may get an attachment. The uploader chooses the type, and HTML, SVG or XML
 * would run that uploader's script in the origin that shows it.
 */
export function harmlessType(type: string): string {
  return HARMLESS.test(essenceOf(type)) ? essenceOf(type) : UNKNOWN_TYPE;
}
