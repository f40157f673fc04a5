/** The slot of a key, as the servers and their clients compute it. */
import { slotCount } from "../../../engines/valkey/driver/core/slots.ts"

/**
 * The key's slot, and its hash tag: the text in the first braces, which is hashed instead of the key unless it is
 * empty.
 */
export const keySlot = (key: string): { readonly slot: number; readonly tag: string | undefined } => {
  const tag = /^[^{]*\{([^}]+)\}/.exec(key)?.[1]
  return { slot: crc16(new TextEncoder().encode(tag ?? key)) % slotCount, tag }
}

/** CRC-16/XMODEM. */
const crc16 = (bytes: Uint8Array): number => {
  let crc = 0
  for (const byte of bytes) {
    crc ^= byte << 8
    for (let bit = 0; bit < 8; bit += 1) crc = ((crc << 1) ^ (crc & 0x80_00 ? 0x10_21 : 0)) & 0xff_ff
  }
  return crc
}
