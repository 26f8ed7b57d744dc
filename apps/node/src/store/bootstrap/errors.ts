/** A cluster that could not be found, or that has no place for this member; the message is for the user. */
export class BootstrapError extends Error {
  override readonly name = "BootstrapError";
}
