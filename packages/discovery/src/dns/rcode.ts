// Response codes (RFC 1035, section 4.1.1; RFC 6891 for BADVERS).
export const NOERROR = 0;
export const FORMERR = 1;
export const SERVFAIL = 2;
export const NXDOMAIN = 3;
export const NOTIMP = 4;
export const REFUSED = 5;
export const BADVERS = 16;

/** Offset of the header's 16 bits of flags, whose lowest four are the response code. */
export const FLAGS_OFFSET = 2;
export const RCODE_MASK = 0xf;

/** The response code in the header of an encoded message. */
export function rcodeOf(message: Buffer): number {
  return message.readUInt16BE(FLAGS_OFFSET) & RCODE_MASK;
}
