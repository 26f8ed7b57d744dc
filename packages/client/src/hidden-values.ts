/** Stands for a value that the caller may not see. */
export const HIDDEN = "[hidden]";

/** The section that marks a unit file as incomplete. Unlike a comment, it survives fleet's API. */
export const HIDDEN_SECTION = "[X-Hidden]";

/** Tells whether a unit file is one that the role `read` has got, without some of its values. */
export function hasHiddenValues(content: string): boolean {
  return (
    content.includes(HIDDEN_SECTION) &&
    content.split("\n").some((line) => line.trim() === HIDDEN_SECTION)
  );
}
