import { ApiError } from "../api/http.js";

/** The failure of a change that has several parts, some of which may be done. */
export class PartialFailure extends ApiError {
  /** Says which parts are done, and which are not. */
  readonly summary: string;

  constructor({ status, message, hint, consequences }: ApiError, summary: string) {
    super(status, message, hint, consequences);
    this.summary = summary;
  }
}
