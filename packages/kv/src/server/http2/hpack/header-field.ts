/** Valid field names and invalid field values (RFC 9113 §8.2.1). */
const NAME = /^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/;
const NOT_A_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/;
/** Per-entry overhead in the table size (RFC 7541 §4.1). */
const OVERHEAD_BYTES = 32;

/** A header name and value. It is validated once, however often its index is used. */
export class HeaderField {
  readonly name: string;
  readonly value: string;
  readonly size: number;
  /** Whether HTTP allows them. */
  readonly isValid: boolean;

  constructor(name: string, value: string) {
    this.name = name;
    this.value = value;
    this.size = name.length + value.length + OVERHEAD_BYTES;
    this.isValid = NAME.test(name) && !NOT_A_VALUE.test(value);
  }
}
