/** Headers as they are on the wire. Each character is one byte. */

export type Header = [name: string, value: string]

/** The headers in one of Node's raw lists, where names and values alternate. */
export const pairsOf = (raw: ReadonlyArray<string>): Array<Header> => {
  const headers: Array<Header> = []
  for (let index = 0; index < raw.length; index += 2) headers.push([raw[index] ?? "", raw[index + 1] ?? ""])
  return headers
}

export const headerLines = (headers: ReadonlyArray<Header>): string =>
  headers.map(([name, value]) => `${name}: ${value}\r\n`).join("")
