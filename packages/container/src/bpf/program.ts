/** An eBPF instruction: opcode, destination and source registers, offset and immediate. */
export type Instruction = readonly [
  code: number,
  to: number,
  from: number,
  offset: number,
  value: number,
];

/** Opcodes. `LOAD` reads a word of memory; the 32-bit operations clear the upper half. */
export const LOAD = 0x61;
export const COPY = 0xbf;
export const SET = 0xb7;
export const ADD = 0x07;
export const AND = 0x57;
export const SHIFT_RIGHT = 0x77;
export const AND_32 = 0x54;
export const XOR_32 = 0xa4;
export const UNLESS_EQUAL = 0x55;
export const IF_ABOVE = 0x25;
export const IF_BELOW = 0xa5;
/** The operand is the width in bits. */
export const TO_BIG_ENDIAN = 0xdc;
export const CALL = 0x85;
export const EXIT = 0x95;

/** Registers: the return value, the context argument and the frame pointer. */
export const RESULT = 0;
export const CONTEXT = 1;
export const STACK = 10;

/** The program type and attach type of each hook (linux/bpf.h). */
export const PLACES = {
  device: [15, 6],
  ingress: [8, 0],
  egress: [8, 1],
  bind4: [18, 8],
  bind6: [18, 9],
} as const;

/** Exits the program with deny (0) or allow (1). */
export function answer(value: 0 | 1): readonly Instruction[] {
  return [
    [SET, RESULT, 0, 0, value],
    [EXIT, 0, 0, 0, 0],
  ];
}

/** Encodes a program for the helper: program type, attach type and hexadecimal code. */
export function encode(place: keyof typeof PLACES, program: readonly Instruction[]): string {
  return [...PLACES[place], instructionDigits(program)].join(" ");
}

/** The instructions as the kernel reads them, in hexadecimal digits. */
export function instructionDigits(program: readonly Instruction[]): string {
  const bytes = Buffer.alloc(8 * program.length);
  program.forEach(([code, to, from, offset, value], index) => {
    bytes.writeUInt8(code, 8 * index);
    bytes.writeUInt8(to | (from << 4), 8 * index + 1);
    bytes.writeInt16LE(offset, 8 * index + 2);
    bytes.writeInt32LE(value | 0, 8 * index + 4);
  });
  return bytes.toString("hex");
}
