/**
 * The id of a scheduled command is this text and the command's number, so that no other text is taken for an
 * id by mistake.
 */
export const ID_PREFIX = "scheduled-";
