/** Reads DER as strictly as Go does. OpenSSL and the usual libraries also take BER. */

export interface Element {
  readonly tag: number
  readonly body: Uint8Array
}

export const tags = { boolean: 1, integer: 2, bits: 3, octets: 4, null: 5, oid: 6, sequence: 0x30 }

/** The elements that follow each other in these bytes. Undefined unless they are DER. */
export const elementsIn = (bytes: Uint8Array): ReadonlyArray<Element> | undefined => {
  const elements = []
  for (let rest = bytes; rest.length > 0;) {
    const [tag = 0, first = 0] = rest
    const digits = rest.subarray(2, first < 0x80 ? 2 : 2 + first - 0x80)
    const length = first < 0x80 ? first : digits.reduce((sum, digit) => 256 * sum + digit, 0)
    const isShortest = first < 0x80 || (length >= 0x80 && digits[0] !== 0)
    const end = 2 + digits.length + length
    if (tag % 32 === 31 || !isShortest || end > rest.length) return undefined
    elements.push({ tag, body: rest.subarray(end - length, end) })
    rest = rest.subarray(end)
  }
  return elements
}

/** The elements in another one's body. Empty if it is missing or malformed. */
export const partsOf = (element: Element | undefined): ReadonlyArray<Element> =>
  (element && elementsIn(element.body)) ?? []

export const hexOf = (element: Element | undefined): string =>
  Array.from(element?.body ?? [], (byte) => byte.toString(16).padStart(2, "0")).join("")

/** One character for each byte. */
export const textOf = (element: Element | undefined): string =>
  Array.from(element?.body ?? [], (byte) => String.fromCodePoint(byte)).join("")

const isConstructed = (tag: number): boolean => Math.floor(tag / 32) % 2 === 1

/** Whether the element is DER throughout, apart from what its strings of bits or bytes hold. */
export const isStrict = (element: Element): boolean => {
  const { body, tag } = element
  // In BER, a string may come in pieces.
  if (isConstructed(tag)) return tag >= tags.sequence && elementsIn(body)?.every(isStrict) === true
  if (tag === 0x10 || tag === 0x11) return false
  if (tag === tags.oid) return /^((?!80)([89a-f].)*[0-7].)+$/.test(hexOf(element))
  if (tag === tags.boolean) return /^(00|ff)$/.test(hexOf(element))
  if (tag === tags.integer) return !/^($|00[0-7]|ff[89a-f])/.test(hexOf(element))
  if (tag !== tags.bits) return true
  const [unused = 8] = body
  return unused < 8 && (body.at(-1) ?? 0) % 2 ** unused === 0
}
