/** An answer that is an error, in fleet's way: a status and a message. */
export class FleetError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = "FleetError";
    this.status = status;
  }
}
